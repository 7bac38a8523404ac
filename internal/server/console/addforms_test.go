package console_test

import (
	"net/http"
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestAddFormsDoNotOverwrite(t *testing.T) {
	s := lite(t)
	s.rest("PUT", "/v1/event-types/invoice.paid", `{"schema":{"type":"object"},"validate":true,"requires":"billing:read"}`)
	s.rest("PUT", "/v1/tenants/globex", `{"name":"Globex"}`)
	b := s.signIn(adminKey)
	b.sees(b.post("/console/event-types", "name", "invoice.paid", "description", "Again"), http.StatusBadRequest, "already exists")
	b.sees(b.post("/console/tenants", "id", "globex", "name", "Initech"), http.StatusBadRequest, "already exists")
	if got := s.rest("GET", "/v1/event-types/invoice.paid", ""); got["requires"] != "billing:read" || got["description"] != nil {
		t.Errorf("the event type should be unchanged, but is %v", got)
	}
	if got := s.rest("GET", "/v1/tenants/globex", "")["name"]; got != "Globex" {
		t.Errorf("the tenant should keep its name, but has %v", got)
	}
}

func TestOnlyTheEditFormChangesAPartner(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		const api = "/v1/partners/north"
		s.rest("PUT", api, `{"name":"North"}`)
		b := s.signIn(adminKey)
		refused := b.formIn(b.get("/console/partners"), "name").submit("id", "north", "name", "Other", "status", "suspended")
		b.sees(refused, http.StatusBadRequest, "Add partner", "already exists", `href="/console/partners?edit=north#partner-form"`)
		if got := s.rest("GET", api, ""); got["name"] != "North" || got["status"] != "active" {
			t.Errorf("the partner should be unchanged, but is %v", got)
		}

		form := b.formIn(b.get("/console/partners?edit=north"), "name")
		s.rest("PUT", api, `{"name":"Newer"}`)
		b.sees(form.submit("status", "suspended"), http.StatusOK, "<td>Newer</td>", "Resume")
		refused = b.formIn(b.get("/console/partners?edit=north"), "name").submit("name", "a\x00")
		b.sees(refused, http.StatusBadRequest, "Edit partner")
		b.sees(b.formIn(refused, "name").submit("name", "Renamed"), http.StatusOK, "<td>Renamed</td>", "Resume")
	})
}

func TestEditingAnEventTypeChangesOnlyThatType(t *testing.T) {
	s := lite(t)
	s.rest("PUT", "/v1/event-types/invoice.paid", `{"schema":{"type":"object"},"validate":true,"requires":"billing:read"}`)
	b := s.signIn(adminKey)
	const path = "/console/event-types/invoice.paid"
	b.sees(b.post(path, "description", "Typed", "schema", "{"), http.StatusBadRequest, "Edit event type", "must be valid JSON", "Typed")
	b.formIn(b.get(path), "schema").submit("name", "invoice.sent", "description", "Edited")
	types := s.rest("GET", "/v1/event-types", "")["items"].([]any)
	if got := types[0].(map[string]any); len(types) != 1 || got["description"] != "Edited" {
		t.Errorf("want one type with the form's values, got %v", types)
	}
}

func TestTheEndpointFormNeedsHeadersAgainForAnotherServer(t *testing.T) {
	s := lite(t)
	id := s.rest("POST", "/v1/webhooks", `{"url":"http://127.0.0.1:9001/in","tenant_id":"acme","headers":{"X-Token":"planted"}}`)["id"].(string)
	b := s.signIn(adminKey)
	move := func(token string) answer {
		return b.post("/console/endpoints/"+id, "url", "http://127.0.0.1:9003/in", "header_name", "X-Token", "header_saved", "yes", "header_value", token,
			"header_name", "X-New", "header_value", "1")
	}
	b.sees(move(""), http.StatusBadRequest, "Enter the value of X-Token again")
	move("planted")
	if got := s.rest("GET", "/v1/webhooks/"+id, "")["url"]; got != "http://127.0.0.1:9003/in" {
		t.Errorf("the endpoint should have moved, but its URL is %v", got)
	}
}
