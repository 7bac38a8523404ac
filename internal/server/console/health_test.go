package console_test

import (
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// withTrouble gives initech an endpoint that failed 3 of 20 attempts, globex three retrying
// deliveries, hooli one, and acme none. It returns initech's endpoint.
func (s *site) withTrouble() string {
	s.t.Helper()
	for _, tenant := range []string{"globex", "hooli", "acme"} {
		s.rest("PUT", "/v1/tenants/"+tenant, `{}`)
	}
	flaky := receivertest.New(s.t, func(_ int, r receivertest.Request) receivertest.Answer {
		if strings.Contains(string(r.Body), "A-17") {
			return receivertest.Answer{Status: http.StatusBadGateway}
		}
		return receivertest.Answer{Status: http.StatusOK}
	}).URL
	unreliable := s.hookOf("initech", flaky+"/initech", `"limits":{"attempts":1}`)
	s.hookOf("acme", flaky+"/acme")
	s.hookOf("globex", flaky+"/globex", slowRetries)
	s.hookOf("hooli", flaky+"/hooli", slowRetries)
	for range 3 {
		s.order("initech")
		s.order("globex")
	}
	s.order("hooli")
	s.until("three endpoints are degraded", func() bool {
		overview := s.rest("GET", "/v1/overview", "")
		return overview["dead_letters"] == 3.0 && overview["webhooks"].(map[string]any)["degraded"] == 3.0
	})
	s.publish(`{"type":"order.paid","tenant_id":"acme","data":1}`)
	s.many(17, `{"type":"order.paid","tenant_id":"initech","data":1}`)
	s.until("only the retrying deliveries are pending", func() bool { return s.rest("GET", "/v1/overview", "")["pending"] == 4.0 })
	return unreliable
}

// seesInOrder matches a page's text, with single spaces between its elements.
func (b *browser) seesInOrder(p answer, pattern string) {
	b.s.t.Helper()
	text := strings.Join(strings.Fields(markup.ReplaceAllString(p.Body, " ")), " ")
	if !regexp.MustCompile(pattern).MatchString(text) {
		b.s.t.Errorf("%s does not match %q: %s", p.URL, pattern, text)
	}
}

func TestListsShowWhoIsInTrouble(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		unreliable := s.withTrouble()
		b := s.signIn(adminKey)
		const row = `/initech unreliable 85% of 20 (0 )?\d+ \w+ [\d:]+ UTC`
		b.seesInOrder(b.get("/console/endpoints"), `/acme healthy 100% of 1 .*`+row)
		b.seesInOrder(b.get("/console/tenants/initech"), row)
		portal := s.portal("initech", "read")
		portal.seesInOrder(portal.get("/portal/endpoints"), row)
		b.seesInOrder(b.get("/console/endpoints/"+unreliable), `unreliable .*Success rate 85% of 20 recent attempts Pending 0 Last delivery \d`)
		b.seesInOrder(b.get("/console/endpoints?state=degraded"), `/globex degraded .*/hooli degraded`)

		b.seesInOrder(b.get("/console/tenants"), `acme healthy 0 .*hooli 1 degraded 1 .*globex 1 degraded 3 .*initech 1 unreliable 0`)
		b.seesInOrder(b.get("/console/tenants?show=troubled"), `Pending globex 1 degraded 3 hooli 1 degraded 1$`)
		portal.sees(portal.get("/portal/tenants?show=troubled"), http.StatusNotFound)
	})
}

func TestColumnsThatAreEmptyInEveryRowAreHidden(t *testing.T) {
	s := lite(t)
	s.rest("PUT", "/v1/tenants/acme", `{}`)
	s.hookOf("globex", responding(t, http.StatusOK))
	s.publish(`{"type":"order.paid","platform":true,"data":1}`)
	b := s.signIn(adminKey)
	b.lacks(b.get("/console/tenants"), "<th>UID", "<th>Partner")
	b.lacks(b.get("/console/events"), "<th>Tenant", "<th>About")
	b.lacks(b.get("/console/endpoints"), "Success rate", "Last delivery")

	s.rest("PUT", "/v1/tenants/hooli", `{"partner_id":"north"}`)
	s.publish(`{"type":"order.paid","tenant_id":"acme","subjects":["order:1"],"data":1}`)
	b.sees(b.get("/console/tenants"), http.StatusOK, "<th>Partner")
	b.sees(b.get("/console/events"), http.StatusOK, "<th>Tenant", "<th>About")
}

func TestBrowserFindsTheTenantWhoIsWorstOffAndWhy(t *testing.T) {
	t.Parallel()
	s := lite(t)
	s.withTrouble()
	b := s.tab(t)
	b.signIn(adminKey)
	b.open("/console/tenants")
	b.wait(`document.querySelector("#troubled tbody a")?.textContent === "globex"`)
	b.looks("the tenants that need attention", "console-tenants-troubled", false)
	b.open("/console/endpoints")
	b.looks("the endpoints' health", "console-endpoints-health", false)
	b.open("/console/search?q=globex+A-17")
	b.see("1 retrying")
	b.press("order.paid")
	b.see("Not delivered: HTTP 502, next attempt in")
	b.looks("an event's outcome", "console-event-outcome", false)
}
