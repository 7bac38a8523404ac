package console_test

import (
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestAnEndpointThatLosesEventsToItsExpressionIsFailing(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, nil)
		s.hook(`{"url":"` + r.URL + `/working","tenant_id":"acme"}`)
		broken := s.hook(`{"url":"` + r.URL + `/broken","tenant_id":"acme","transform":"{'text': event.data.order_no}"}`)
		s.hook(`{"url":"` + r.URL + `/filtered","tenant_id":"acme","filter":"event.data.totl > 100"}`)
		const order = `{"type":"order.paid","tenant_id":"acme","data":{"order":"A-17","total":117}}`
		s.many(11, order)
		event := s.publish(order)
		s.until("all failed", func() bool { return s.rest("GET", "/v1/webhooks/"+broken, "")["expression_failures"] == 12.0 })
		if got := s.rest("GET", "/v1/webhooks/"+broken, ""); got["consecutive_failures"] != 0.0 || got["enabled"] != true {
			t.Errorf("the failures count against the receiver: %v", got)
		}
		if failing := s.rest("GET", "/v1/webhooks?state=failing", "")["items"].([]any); len(failing) != 1 {
			t.Errorf("%v", failing)
		}

		b := s.signIn(adminKey)
		b.sees(b.get("/console/"), 200, "Needs attention", "12 consecutive failures", "?tenant_id=acme")
		b.sees(b.get("/console/endpoints"), 200, "12 failures", ">filtered</span>")
		b.sees(b.get("/console/endpoints/"+broken), 200, "Latest error", "order_no&#34; is missing")
		b.sees(b.get("/console/events/"+event), 200, "Not sent to 1 other endpoint", "the event has no field totl")
		b.sees(b.get("/console/dead-letters"), 200, "/console/events/"+event+"?tenant_id=acme")
		if p := b.get("/console/chart?endpoint=" + broken); strings.Contains(p.Body, "No attempts in this period") {
			t.Errorf("%s", p.Body)
		}

		s.publish(`{"type":"order.paid","tenant_id":"acme","data":{"order_no":"A-18"}}`)
		s.until("it is healthy", func() bool { return len(s.rest("GET", "/v1/webhooks?state=failing", "")["items"].([]any)) == 0 })
	})
}
