package console_test

import (
	"net/http"
	"testing"
)

func TestEveryPageShowsAPauseAndOnlyAnAdminEndsIt(t *testing.T) {
	s := lite(t)
	b := s.signIn(adminKey)
	endpoint := "/console/endpoints/" + s.hook(`{"tenant_id":"acme","url":"http://127.0.0.1:9/in"}`)
	portal := s.portal("acme", "read")
	b.sees(b.formIn(b.get("/console/system"), "reason").submit("reason", "<b>wrong invoices</b>"), http.StatusOK, "Resume deliveries")
	for _, path := range []string{"/console/", "/console/events", "/console/tenants", endpoint} {
		b.sees(b.get(path), http.StatusOK, "All deliveries are paused", "&lt;b&gt;wrong invoices")
	}
	shown := portal.get("/portal/endpoints")
	portal.sees(shown, http.StatusOK, "Deliveries are paused by")
	portal.lacks(shown, "wrong invoices", "/system")

	for _, key := range []string{`{"tenant_id":"acme","permissions":["read","webhooks:manage"]}`, `{"platform":true,"permissions":["read"]}`} {
		other := s.signIn(s.rest("POST", "/v1/keys", key)["key"].(string))
		other.get("/console/")
		if got := other.post("/console/system/resume", "sure", "yes"); got.Status < http.StatusBadRequest {
			t.Errorf("the key %s could resume", key)
		}
	}
	b.sees(b.post("/console/system/resume"), http.StatusBadRequest, "checkbox", "All deliveries are paused")
	resumed := b.post("/console/system/resume", "sure", "yes")
	b.sees(resumed, http.StatusOK, "Deliveries resumed", "Pause all deliveries")
	b.lacks(resumed, "deliveries are paused")
}
