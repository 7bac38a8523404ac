package console_test

import (
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit/enginetest"
)

var (
	portalHome = regexp.MustCompile(`^/portal/t/[0-9a-f]{16}/$`)
	tenantTag  = regexp.MustCompile(`/portal/t/[0-9a-f]{16}/`)
)

// openPortal opens another portal link in the same browser, and returns where it leads.
func (b *browser) openPortal(tenant string) string {
	b.s.t.Helper()
	link := b.s.rest("POST", "/v1/portal-links", `{"tenant_id":"`+tenant+`","permissions":["read","webhooks:manage"]}`)["url"].(string)
	_, token, _ := strings.Cut(link, "token=")
	return b.do("POST", "/portal/open", url.Values{"token": {token}}).URL.Path
}

func TestASecondPortalTabDoesNotSwitchTheFirst(t *testing.T) {
	s := lite(t)
	s.hook(`{"url":"http://127.0.0.1:9/of-live","tenant_id":"live"}`)
	b := s.browser()
	first := b.openPortal("test")
	b.get(first + "endpoints/new")
	staleToken := b.token()
	second := b.openPortal("live")
	currentToken := b.token()

	for _, page := range []string{"", "endpoints", "endpoints/new", "events?type=a", "live", "nothing"} {
		p := b.get(first + page)
		b.sees(p, http.StatusConflict, "Your session was replaced")
		b.lacks(p, "of-live")
	}
	for _, token := range []string{staleToken, currentToken} {
		p := b.do("POST", first+"endpoints", url.Values{"form": {token}, "url": {"http://127.0.0.1:9/of-test"}})
		b.sees(p, http.StatusConflict, "Your session was replaced")
	}
	if n := len(s.rest("GET", "/v1/webhooks", "")["items"].([]any)); n != 1 {
		t.Errorf("there are %d endpoints, want 1", n)
	}
	b.sees(b.get(second+"endpoints"), http.StatusOK, "of-live")

	b.openPortal("test")
	b.sees(b.get(first+"endpoints"), http.StatusOK, "No endpoints yet")
}

func TestAFormSurvivesMoreLinksForItsTenant(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		b := s.browser()
		home := b.openPortal("acme")
		b.get(home + "endpoints/new")
		form := url.Values{"form": {b.token()}, "url": {"http://127.0.0.1:9/in"}}
		b.openPortal("acme")
		b.openPortal("acme")
		b.sees(b.do("POST", home+"endpoints", form, "Origin", "https://other.example"), http.StatusForbidden)
		b.sees(b.do("POST", home+"endpoints", form), http.StatusOK)

		other := s.browser()
		other.openPortal("acme")
		other.sees(other.do("POST", home+"endpoints", form), http.StatusForbidden)
	})
}

func TestAFormTokenIsInheritedOnlyFromALiveSessionWithTheSameAccess(t *testing.T) {
	for name, earlier := range map[string]func(*site) *browser{
		"another tenant":    func(s *site) *browser { return s.portal("globex", "read", "webhooks:manage") },
		"fewer permissions": func(s *site) *browser { return s.portal("acme", "read") },
		"expired": func(s *site) *browser {
			b := s.portal("acme", "read", "webhooks:manage")
			s.leap(time.Hour)
			return b
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := lite(t)
			b := earlier(s)
			form := url.Values{"form": {b.token()}, "url": {"http://127.0.0.1:9/in"}}
			b.follow(s.portalLink(`"expires_in":7200`))
			p := b.do("POST", "/portal/endpoints", form)
			b.sees(p, http.StatusForbidden, "another site or session")
			b.lacks(p, "127.0.0.1:9/in")
		})
	}
}

func TestAPortalFormFromAnEarlierSessionCanBeResubmitted(t *testing.T) {
	s := lite(t)
	b := s.browser()
	home := b.openPortal("acme")
	form := url.Values{"form": {b.token()}, "url": {"http://127.0.0.1:9/in"}}
	b.openPortal("globex")
	b.openPortal("acme")
	b.lacks(b.do("POST", home+"endpoints", form, "Origin", "https://other.example"), "127.0.0.1:9/in")
	b.holds(b.do("POST", home+"endpoints", form), http.StatusForbidden, `action="`+home+`endpoints"`, `value="http://127.0.0.1:9/in"`)
	b.sees(b.post(home+"endpoints", "url", "http://127.0.0.1:9/in"), http.StatusOK)
}

func TestEveryPortalLinkNamesItsTenant(t *testing.T) {
	s := lite(t)
	w := s.worldOf("acme")
	b := s.browser()
	home := b.openPortal("acme")
	target := regexp.MustCompile(`="(/portal[^"]*)"`)
	for _, path := range w.paths("/portal") {
		for _, m := range target.FindAllStringSubmatch(b.get(path).Body, -1) {
			if !strings.HasPrefix(m[1], home) && !strings.HasPrefix(m[1], "/portal/static/") {
				t.Errorf("%s links to %s", path, m[1])
			}
		}
	}
	b.get(home)
	if p := b.post(home + "endpoints/" + w.well + "/pause"); p.URL.Path != home+"endpoints/"+w.well {
		t.Errorf("a form redirects to %s", p.URL)
	}
}
