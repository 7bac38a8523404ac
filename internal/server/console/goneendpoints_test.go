package console_test

import (
	"net/http"
	"testing"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestPortalExplainsWhyAGoneEndpointCannotBeEnabled(t *testing.T) {
	s := &site{t: t, store: enginetest.SQLite(t)}
	s.e = enginetest.Start(t, engine.Options{Store: s.store, MaxWebhooks: 1, AllowNetworks: enginetest.Loopback()})
	if _, _, err := access.EnsureAdminKey(t.Context(), s.e, adminKey); err != nil {
		t.Fatal(err)
	}
	s.serve()
	receiver := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
		return receivertest.Answer{Status: http.StatusGone}
	})
	endpoint := `{"tenant_id":"acme","url":"` + receiver.URL + `"}`
	id := s.hook(endpoint)
	s.publish(`{"type":"a.b","tenant_id":"acme","data":{}}`)
	s.until("the endpoint to be gone", func() bool { return s.rest("GET", "/v1/webhooks/"+id, "")["disabled_reason"] == "gone" })
	s.hook(endpoint)

	b := s.portal("acme", "read", "webhooks:manage")
	b.get("/portal/endpoints/" + id)
	b.sees(b.post("/portal/endpoints/"+id+"/enable"), http.StatusUnprocessableEntity, "limit of 1 endpoints has been reached")
}
