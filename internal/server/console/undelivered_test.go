package console_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestOneButtonSendsUndeliveredEvents(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 500} })
		hook := s.hook(`{"url":"` + r.URL + `","tenant_id":"acme","limits":{"waits_ms":[36000000]}}`)
		const event = `{"type":"order.paid","tenant_id":"acme","data":{}}`
		s.publish(event)
		s.publish(event)
		s.until("two failed attempts", func() bool { return len(s.rest("GET", "/v1/webhooks/"+hook+"/attempts", "")["items"].([]any)) == 2 })

		page := "/portal/endpoints/" + hook + "/undelivered"
		reader := s.portal("acme", "read")
		reader.lacks(reader.get(page), "<button class=\"main\">")
		reader.sees(reader.post(page), http.StatusForbidden)
		stranger := s.portal("other", "read", "webhooks:manage")
		stranger.sees(stranger.get(page), http.StatusNotFound)

		b := s.portal("acme", "read", "webhooks:manage")
		finish := func(started answer, heading string) (p answer) {
			s.until(heading, func() bool {
				p = b.get(started.URL.RequestURI())
				return strings.Contains(p.Body, heading)
			})
			return p
		}
		b.sees(b.get(page), http.StatusOK, "2 events have not been delivered", "Send 2 events now")
		failed := finish(b.post(page), "2 events failed again")
		b.sees(failed, http.StatusOK, "2 events will be retried automatically", `hx-trigger="every 10s"`)
		stranger.sees(stranger.get(page+"?"+failed.URL.RawQuery), http.StatusNotFound)

		r.Use(func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 200} })
		s.rest("PATCH", "/v1/webhooks/"+hook, `{"paused":true}`)
		s.publish(event)
		b.sees(b.get(page), http.StatusOK, "Resume and send 3 events now", `name="enable"`)
		b.lacks(finish(b.post(page, "enable", "yes"), "3 events delivered"), "hx-trigger=\"every", "http-equiv")
		b.sees(b.get(page), http.StatusOK, "Nothing to send")

		job := s.rest("POST", "/v1/webhooks/"+hook+"/replay", `{"status":"undelivered"}`)["replay"].(map[string]any)
		finish(b.get(page+"?replay="+job["id"].(string)), "Nothing was left to send")
		if n := len(r.Requests()); n != 2+2+3 {
			t.Errorf("the receiver got %d requests", n)
		}
		if w := s.ask("POST", "/v1/webhooks/"+hook+"/replay", `{"status":"undelivered","ids":["a"]}`); w.Code/100 != 4 {
			t.Errorf("undelivered with IDs: %d", w.Code)
		}
	})
}

func TestProgressSaysThatTheEndpointStillFails(t *testing.T) {
	s := lite(t)
	r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 500} })
	// The second event waits for the first, so the page keeps sending.
	hook := s.hook(`{"url":"` + r.URL + `","tenant_id":"acme","ordering":"sequence","limits":{"waits_ms":[36000000]}}`)
	s.rest("PATCH", "/v1/webhooks/"+hook, `{"paused":true}`)
	const event = `{"type":"order.paid","tenant_id":"acme","owner":"orders","data":{}}`
	s.publish(event)
	s.publish(event)

	b := s.portal("acme", "read", "webhooks:manage")
	started := b.post("/portal/endpoints/"+hook+"/undelivered", "enable", "yes")
	s.until("the warning", func() bool {
		return strings.Contains(b.get(started.URL.RequestURI()).Body, "The endpoint is still failing")
	})
}
