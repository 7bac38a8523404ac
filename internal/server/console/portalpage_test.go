package console_test

import (
	"fmt"
	"html"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/service/signin"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestPortalLinkOpensItsPage(t *testing.T) {
	t.Parallel()
	s := lite(t)
	endpoint := "/endpoints/" + s.hook(`{"tenant_id":"acme","url":"http://127.0.0.1:9/in"}`)
	event := s.publish(`{"type":"order.paid","tenant_id":"acme","data":1}`)
	b := s.browser()
	base := strings.TrimSuffix(b.follow(s.portalLink(`"theme":"system"`)).URL.String(), "/")
	for page, want := range map[string]string{
		endpoint + "?tab=settings": endpoint + "?tab=settings", "/events/" + event: "/events/" + event, "/endpoints/": "/endpoints",
		"/messages": "/events", "/messages/" + event: "/events/" + event, "/event-types": "/event-types", "/activity": "/",
	} {
		p := b.follow(s.portalLink(fmt.Sprintf(`"page":%q`, page)))
		if p.Status != http.StatusOK || p.URL.String() != base+want {
			t.Errorf("page %s: got %d at %s, want 200 at %s", page, p.Status, p.URL, want)
		}
	}
	for _, page := range []string{"endpoints", "/keys", "//127.0.0.1:9/events", "http://127.0.0.1:9/events", `/\127.0.0.1:9`, "/../../../console/",
		"/events/%2e%2e/%2E%2E/logout", "/events/a\nb", "/events/" + event + "/data", "/events/" + strings.Repeat("a", 2000)} {
		refused := s.ask("POST", "/v1/portal-links", fmt.Sprintf(`{"tenant_id":"acme","page":%q}`, page))
		if refused.Code != http.StatusBadRequest || !strings.Contains(refused.Body.String(), "page") {
			t.Errorf("page %q: got %d %s, want 400 with the field's name", page, refused.Code, refused.Body)
		}
		token := mustParse(t, s.portalLink(`"theme":"system"`)).Query().Get("token")
		if p := b.do("POST", "/portal/open", url.Values{"token": {token}, "next": {page}}); p.URL.String() != base+"/" {
			t.Errorf("next=%q opened %s, want the overview", page, p.URL)
		}
	}
}

// A mounted portal returns to its page through a link, so a new page must be added to PortalPage.
func TestALinkCanNameEveryPortalPage(t *testing.T) {
	t.Parallel()
	notAPage := regexp.MustCompile(`/(static/x|theme\.css|embed\.js|logo|logo-dark|login|open|live|trouble|chart|history|progress|curl|data)$`)
	parameter := regexp.MustCompile(`\{\w+\}`)
	for _, route := range lite(t).pages.Routes() {
		rest, ok := strings.CutPrefix(route, "GET /portal/")
		if !ok {
			continue
		}
		page := "/" + parameter.ReplaceAllString(strings.TrimSuffix(rest, "{$}"), "x")
		want := !notAPage.MatchString(page)
		if _, got := signin.PortalPage(page); got != want {
			t.Errorf("PortalPage accepts %s: got %t, want %t", page, got, want)
		}
	}
}

func TestDebuggingInThePortalHasNoDeadEnds(t *testing.T) {
	t.Parallel()
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
			return receivertest.Answer{Status: http.StatusInternalServerError}
		})
		id := s.hook(`{"tenant_id":"acme","url":"` + r.URL + `"}`)
		page := "/portal/endpoints/" + id
		b := s.portal("acme", "read", "webhooks:manage")
		for _, eventType := range []string{"", "order.paid", "surehook:endpoint.deleted"} {
			result := b.post(page+"/test", "type", eventType).URL.RequestURI()
			b.sees(b.get(result), http.StatusOK, "Test failed", "no deliveries yet")
		}
		b.sees(b.get(page+"?tested=expired"), http.StatusOK, "Attempts")

		s.publish(`{"id":"e1","type":"order.paid","tenant_id":"acme","data":1}`)
		link := regexp.MustCompile(`/portal/[^"]+/events/e1/attempts/[^"]+`)
		s.until("the attempt is listed", func() bool { return link.MatchString(b.get(page).Body) })
		attempt := html.UnescapeString(link.FindString(b.last))
		if strings.Contains(s.portal("acme", "read").get(attempt).Body, "Replay this event") {
			t.Error("a read-only portal has a replay button, want none")
		}
		b.sees(b.get(attempt), http.StatusOK, "Replay this event")
		r.Use(func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: http.StatusOK} })
		action := regexp.MustCompile(`/portal/[^"]+/e1/replay[^"]*`).FindString(b.last)
		b.sees(b.post(action, "webhook_id", id), http.StatusOK)
		s.until("the endpoint is healthy", func() bool { return strings.Contains(b.get(page).Body, "badge healthy") })
	})
}
