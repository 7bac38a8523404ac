package console_test

import (
	"testing"

	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestBrowserShowsLimitAndWaitingReason(t *testing.T) {
	const reason = "concurrency limit is reached"
	s := lite(t)
	b := s.tab(t)
	b.signIn(adminKey)
	r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{Hang: true} })
	hook := s.hook(`{"url":"` + r.URL + `/in","tenant_id":"acme","limits":{"concurrency":1,"timeout_ms":60000}}`)
	s.many(3, `{"type":"order.paid","tenant_id":"acme","data":1}`)
	event := s.publish(`{"type":"order.paid","tenant_id":"acme","data":1}`)
	s.until("the limit is reached", func() bool {
		return s.rest("GET", "/v1/webhooks/"+hook+"/lane", "")["waiting_reason"] == "concurrency"
	})
	portal := s.portal("acme")
	portal.sees(portal.get("/portal/endpoints/"+hook), 200, reason)
	portal.sees(portal.get("/portal/endpoints/"+hook+"?tab=settings"), 200, "Up to 1 request")
	for name, path := range map[string]string{"endpoint": "/endpoints/" + hook, "event": "/events/" + event, "system": "/system"} {
		b.open("/console" + path)
		b.see(reason)
		b.picture("waiting-" + name)
	}
	s.rest("PATCH", "/v1/webhooks/"+hook, `{"concurrency":0}`)
	portal.sees(portal.get("/portal/endpoints/"+hook+"?tab=settings"), 200, "Automatic; the current limit is")
}

func TestFormEditsTheInitialConcurrency(t *testing.T) {
	s := lite(t)
	url := receivertest.New(t, nil).URL + "/in"
	page := "/console/endpoints/" + s.hook(`{"url":"`+url+`"}`)
	b := s.signIn(adminKey)
	b.sees(b.post(page, "url", url, "concurrency", "8", "initial_concurrency", "9"), 400, "must not exceed the concurrency cap of 8")
	b.post(page, "url", url, "initial_concurrency", "512")
	b.sees(b.get(page+"/edit"), 200, `name="initial_concurrency" inputmode="numeric" value="512"`)
	b.sees(b.get(page+"?tab=settings"), 200, "starts with 512")
}
