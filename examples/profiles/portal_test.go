package profiles_test

import (
	"html"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/surehook/surehook/client"
)

var (
	formToken   = regexp.MustCompile(`name="form" value="([^"]+)"`)
	shownSecret = regexp.MustCompile(`<code id="secret"[^>]*>([^<]+)<`)
	overlap     = regexp.MustCompile(`name="overlap_hours"[^>]* value="([^"]+)"`)
	endpointID  = regexp.MustCompile(`/endpoints/(whk_\w+)`)
)

// portal is a customer's session.
type portal struct {
	t    *testing.T
	base string
	http *http.Client
}

func openPortal(t *testing.T, s server, tenant string) portal {
	t.Helper()
	link, err := s.api.CreatePortalLink(t.Context(), client.PortalLinkInput{TenantID: tenant, Permissions: []string{"read", "webhooks:manage"}})
	check(t, err)
	jar, err := cookiejar.New(nil)
	check(t, err)
	p := portal{t: t, base: s.url + "/portal", http: &http.Client{Jar: jar}}
	_, token, _ := strings.Cut(link.URL, "token=")
	p.request(http.MethodPost, "/open", url.Values{"token": {token}})
	return p
}

func (p portal) request(method, path string, form url.Values) string {
	p.t.Helper()
	req, err := http.NewRequestWithContext(p.t.Context(), method, p.base+path, strings.NewReader(form.Encode()))
	check(p.t, err)
	req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	res, err := p.http.Do(req)
	check(p.t, err)
	defer func() { _ = res.Body.Close() }()
	page, err := io.ReadAll(res.Body)
	check(p.t, err)
	if res.StatusCode >= http.StatusBadRequest {
		p.t.Fatalf("%s %s: %s\n%s", method, path, res.Status, page)
	}
	return string(page)
}

func (p portal) find(pattern *regexp.Regexp, page string) string {
	p.t.Helper()
	match := pattern.FindStringSubmatch(page)
	if match == nil {
		p.t.Fatalf("the page has no %s:\n%s", pattern, page)
	}
	return html.UnescapeString(match[1])
}

// createAndRotate adds an endpoint and rotates its secret with the form's own overlap.
func (p portal) createAndRotate(receiverURL string) (oldSecret, newSecret string, overlaps bool) {
	p.t.Helper()
	token := p.find(formToken, p.request(http.MethodGet, "/endpoints/new", nil))
	created := p.request(http.MethodPost, "/endpoints", url.Values{"form": {token}, "url": {receiverURL}})
	path := "/endpoints/" + p.find(endpointID, created)
	hours := p.find(overlap, p.request(http.MethodGet, path+"?tab=settings", nil))
	rotated := p.request(http.MethodPost, path+"/rotate", url.Values{"form": {token}, "overlap_hours": {hours}, "sure": {"yes"}})
	return p.find(shownSecret, created), p.find(shownSecret, rotated), hours != "0"
}
