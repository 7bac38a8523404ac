package console_test

import (
	"net/http"
	"testing"
)

func TestThePortalFiltersByAMenuOfEndpoints(t *testing.T) {
	s := lite(t)
	hook := s.hook(`{"url":"http://127.0.0.1:9/in?token=private","tenant_id":"acme","description":"the shop"}`)
	other := s.hook(`{"url":"http://127.0.0.1:9/other","tenant_id":"globex"}`)
	b := s.portal("acme", "read")
	lists := []string{"/portal/events", "/portal/dead-letters"}
	for _, list := range lists {
		b.sees(b.get(list+"?webhook_id="+hook), http.StatusOK, `<option value="`+hook+`" selected>127.0.0.1:9/in (the shop)</option>`)
		b.omits(other, "token=private")
	}
	for range 100 {
		s.hook(`{"url":"` + unusedURL + `","tenant_id":"acme"}`)
	}
	for _, list := range lists {
		b.sees(b.get(list+"?webhook_id="+hook), http.StatusOK, `<input id="f-hook" name="webhook_id" value="`+hook+`"`)
	}
}

func TestTheFailureNoticeNamesTheEventThatItReplays(t *testing.T) {
	s := lite(t)
	hook := s.hook(`{"url":"` + unusedURL + `","tenant_id":"acme"}`)
	event := s.publish(`{"type":"order.paid","tenant_id":"acme","data":1}`)
	s.until("the endpoint is failing", func() bool { return s.rest("GET", "/v1/webhooks/"+hook, "")["consecutive_failures"] != 0.0 })
	b := s.portal("acme", "read", "webhooks:manage")
	b.sees(b.get("/portal/endpoints/"+hook), http.StatusOK, "Latest failed attempt", `order.paid <span class="mono">`+event, "Replay this event")
}
