package console_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestDeliveredEventStaysDelivered(t *testing.T) {
	s := lite(t)
	r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 200} })
	hook := s.hook(`{"url":"` + r.URL + `","tenant_id":"acme","limits":{"attempts":1}}`)
	page := "/portal/events/" + s.publish(`{"type":"order.paid","tenant_id":"acme","data":{}}`)
	b := s.portal("acme", "read", "webhooks:manage")
	s.until("the delivery", func() bool { return strings.Contains(b.get(page).Body, "Delivered: HTTP 200") })

	r.Use(func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 500} })
	followed := b.post(page+"/replay", "webhook_id", hook).URL.RequestURI()
	s.until("the failed replay", func() bool { return strings.Contains(b.get(followed).Body, "The retry failed") })
	b.sees(b.get(page), http.StatusOK, "Delivered: HTTP 200", "A later replay failed: HTTP 500")
	b.lacks(b.get(page), "Not delivered")
	b.sees(b.get("/portal/events?status=succeeded"), http.StatusOK, "1 succeeded")
	b.lacks(b.get("/portal/dead-letters"), "order.paid")
}

func TestHistoryOutlastsItsEndpoint(t *testing.T) {
	s := lite(t)
	r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Status: 500} })
	hook := s.hook(`{"url":"` + r.URL + `","tenant_id":"acme","limits":{"attempts":1}}`)
	page := "/portal/events/" + s.publish(`{"type":"order.paid","tenant_id":"acme","data":{}}`)
	b := s.portal("acme", "read", "webhooks:manage")
	s.until("the failure", func() bool { return strings.Contains(b.get("/portal/events").Body, "1 failed") })

	b.post("/portal/endpoints/"+hook+"/delete", "sure", "yes")
	b.sees(b.get("/portal/events?status=dead"), http.StatusOK, "1 failed")
	for _, path := range []string{page, "/portal/dead-letters"} {
		p := b.get(path)
		b.sees(p, http.StatusOK, "(deleted)")
		b.lacks(p, "/endpoints/"+hook, ">Replay</button>")
	}
	stranger := s.portal("other", "read")
	stranger.lacks(stranger.get("/portal/dead-letters"), hook)
}

func TestSkippedEventsAreFoundOutsideTheEndpointsPage(t *testing.T) {
	s := lite(t)
	hook := s.hook(`{"url":"` + unusedURL + `","tenant_id":"acme","enabled":false}`)
	event := s.publish(`{"type":"order.paid","tenant_id":"acme","data":{}}`)
	s.rest("PATCH", "/v1/webhooks/"+hook, `{"enabled":true}`)
	b := s.signIn(adminKey)
	b.sees(b.get("/console/tenants/acme"), http.StatusOK, "/console/tenants/acme?show=skipped")
	b.sees(b.get("/console/tenants/acme?show=skipped"), http.StatusOK, "1 event was skipped", hook+"/undelivered")
	b.sees(b.get("/console/events?webhook_id="+hook), http.StatusOK, "Show skipped events")
	b.sees(b.get("/console/events?status=skipped&webhook_id="+hook), http.StatusOK, event, "1 skipped")
}
