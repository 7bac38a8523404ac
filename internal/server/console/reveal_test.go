package console_test

import (
	"net/http"
	"strings"
	"testing"
)

func TestALinkCanAllowRevealingStandardSecrets(t *testing.T) {
	s := lite(t)
	made := s.rest("POST", "/v1/webhooks", `{"url":"http://127.0.0.1:9/in","tenant_id":"acme"}`)
	page := "/portal/endpoints/" + made["id"].(string)
	secret := strings.ReplaceAll(made["secret"].(string), "+", "&#43;")
	b := s.portal("acme", "read", "webhooks:reveal")
	settings := b.get(page + "?tab=settings")
	b.sees(settings, http.StatusOK, "Reveal secret")
	b.lacks(settings, secret, "Rotate secret")
	b.sees(b.post(page+"/secret"), http.StatusOK, secret, "You can reveal it again")
	b.sees(s.portal("other", "read", "webhooks:reveal").post(page+"/secret"), http.StatusNotFound)

	pylota := "/portal/endpoints/" + s.hook(`{"url":"http://127.0.0.1:9/in","tenant_id":"acme","profile":"pylota"}`)
	b.lacks(b.get(pylota+"?tab=settings"), "Reveal secret")
	b.sees(b.post(pylota+"/secret"), http.StatusForbidden)
	b.sees(b.post("/portal/endpoints/"+s.watchAll("acme", "order:")+"/secret"), http.StatusForbidden)
	if got := strings.Count(s.ask("GET", "/v1/audit-log", "").Body.String(), "webhook.read_secret"); got != 1 {
		t.Errorf("the audit log has %d reads, want 1", got)
	}
}
