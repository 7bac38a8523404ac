package inbound

import (
	"net/http"
	"testing"

	"github.com/surehook/surehook/engine"
)

func TestAWebhookWithoutATenantIsAcceptedWhileOnlyCustomersSubscribe(t *testing.T) {
	s := open(t)
	_, _, err := s.engine.CreateWebhook(t.Context(), engine.Webhook{Tenant: "acme", URL: "https://hooks.example.com", Disabled: true}, engine.Actor{})
	check(t, err)
	s.post(plain("1", "paid", `{}`), http.StatusOK)
	if tenant := s.newEvents(1)[0].Tenant; tenant != "" {
		t.Errorf("the event's tenant is %q, want none", tenant)
	}
}
