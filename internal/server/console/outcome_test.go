package console_test

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const slowRetries = `"limits":{"waits_ms":[3600000]}`

// responding returns the URL of a receiver that always responds with a status.
func responding(t testing.TB, status int) string {
	return receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: status} }).URL
}

// hookOf creates a tenant's endpoint. settings are further JSON members.
func (s *site) hookOf(tenant, url string, settings ...string) string {
	members := append([]string{`"tenant_id":"` + tenant + `"`, `"url":"` + url + `"`}, settings...)
	return s.hook("{" + strings.Join(members, ",") + "}")
}

func (s *site) order(tenant string) string {
	return s.publish(`{"type":"order.paid","tenant_id":"` + tenant + `","data":{"order":"A-17"}}`)
}

var markup = regexp.MustCompile(`<[^>]*>`)

// seesOutcome waits until an event's outcome has some texts, and returns the page.
func (b *browser) seesOutcome(path string, texts ...string) (page answer) {
	b.s.t.Helper()
	for _, text := range texts {
		b.s.until("the outcome says "+text, func() bool {
			page = b.get(path)
			_, outcome, _ := strings.Cut(page.Body, `id="outcome">`)
			outcome, _, _ = strings.Cut(outcome, "</section>")
			return strings.Contains(markup.ReplaceAllString(outcome, ""), text)
		})
	}
	return page
}

func TestAnEventsPageStartsWithItsOutcome(t *testing.T) {
	s := lite(t)
	good := responding(t, http.StatusOK)
	bad := responding(t, http.StatusInternalServerError)
	s.hookOf("delivered", good)
	s.hookOf("retrying", bad, slowRetries)
	s.hookOf("exhausted", bad, `"limits":{"attempts":1}`)
	s.rest("PATCH", "/v1/webhooks/"+s.hookOf("paused", good), `{"paused":true}`)
	s.hookOf("suspended", good)
	s.rest("PATCH", "/v1/tenants/suspended", `{"status":"suspended"}`)
	s.rest("PATCH", "/v1/webhooks/"+s.hookOf("moved", good), `{"url":"`+good+`/new"}`)
	s.hookOf("disabled", good, `"enabled":false`)
	s.hookOf("unsubscribed", good, `"event_types":["user.*"]`)

	b := s.signIn(adminKey)
	for tenant, want := range map[string]string{
		"delivered":    "Delivered: HTTP 200",
		"retrying":     "Not delivered: HTTP 500, next attempt ",
		"exhausted":    "Not delivered: HTTP 500, no retries left",
		"paused":       "Not delivered: the endpoint is paused",
		"suspended":    "Not delivered: on hold until the suspended tenant is resumed",
		"moved":        "Not delivered: on hold until the endpoint’s new URL passes a test",
		"disabled":     "Not delivered: the endpoint was disabled",
		"unsubscribed": "Not delivered: no endpoint is subscribed to order.paid",
		"misspelled":   "Not delivered: the tenant has no endpoints",
	} {
		b.seesOutcome("/console/events/"+s.order(tenant), want)
	}
	b.seesOutcome("/console/events/"+s.publish(`{"type":"order.paid","platform":true,"data":1}`), "Not delivered: no tenant was given", "tenant_id")

	later := s.now().Add(time.Hour).Format(time.RFC3339)
	scheduled := s.publish(`{"type":"order.paid","tenant_id":"delivered","data":1,"deliver_at":"` + later + `"}`)
	b.seesOutcome("/console/events/"+scheduled, "Scheduled: first attempt")
	b.sees(b.get("/console/events"), http.StatusOK, "badge scheduled")
	s.rest("POST", "/v1/erasures", `{"ids":["`+scheduled+`"]}`)
	b.seesOutcome("/console/events/"+scheduled, "Not delivered")
	b.lacks(b.get("/console/events"), "badge scheduled")
}

func TestAMixedOutcomePutsTheTroubleFirst(t *testing.T) {
	s := lite(t)
	good := responding(t, http.StatusOK)
	s.hookOf("acme", good+"/working")
	s.hookOf("acme", good+"/unsubscribed", `"event_types":["user.*"]`)
	s.hookOf("acme", responding(t, http.StatusBadGateway)+"/broken", slowRetries)

	b := s.portal("acme", "read")
	page := b.seesOutcome("/portal/events/"+s.order("acme"), "Delivered to 1 of 2 endpoints", "/broken: HTTP 502, next attempt")
	b.sees(page, http.StatusOK, `<details class="others"><summary>Not sent to 1 other endpoint`)
	_, timeline, _ := strings.Cut(page.Body, "Delivery timeline")
	if !regexp.MustCompile(`(?s)>retrying<.*/broken.*/working.*/unsubscribed`).MatchString(timeline) {
		t.Errorf("want the retrying, the working and the unsubscribed endpoint in this order: %s", timeline)
	}
}

func TestListsOfEventsSayWhatADeliveryWaitsFor(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		s.hookOf("acme", responding(t, http.StatusInternalServerError), slowRetries, `"ordering":"sequence"`)
		s.rest("PATCH", "/v1/webhooks/"+s.hookOf("globex", responding(t, http.StatusOK)), `{"paused":true}`)
		s.order("globex")
		b := s.signIn(adminKey)
		first := s.publish(`{"type":"order.paid","tenant_id":"acme","owner":"ann","data":"A-17"}`)
		b.seesOutcome("/console/events/"+first, "HTTP 500")
		second := s.publish(`{"type":"order.paid","tenant_id":"acme","owner":"ann","data":"A-18"}`)
		b.seesOutcome("/console/events/"+second, "Not delivered: the endpoint has errors (HTTP 500)")

		b.sees(b.get("/console/search?q=acme+A-17"), http.StatusOK, "1 retrying")
		b.sees(b.get("/console/search?q="+first), http.StatusOK, "1 retrying")
		b.sees(b.get("/console/search?q=acme+A-18"), http.StatusOK, "1 pending", "endpoint has errors")
		paused := b.get("/console/events?tenant_id=globex")
		b.sees(paused, http.StatusOK, "1 pending", "endpoint paused")
		b.lacks(paused, "retrying")
	})
}

func TestTheEmptyListOfEventsLeadsToTheOverview(t *testing.T) {
	b := lite(t).signIn(adminKey)
	page := b.get("/console/events")
	b.sees(page, http.StatusOK, `href="/console/">Send your first event`)
	b.lacks(page, "curl")
}
