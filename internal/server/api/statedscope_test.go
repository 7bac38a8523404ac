package api_test

import (
	"net/http"
	"testing"

	"github.com/tidwall/gjson"

	"github.com/surehook/surehook"
)

func TestEndpointsAndKeysMustStateTheirScope(t *testing.T) {
	s := open(t)
	for path, fields := range map[string]string{"/v1/webhooks": `"target":"pull"`, "/v1/keys": `"permissions":["read"]`} {
		for _, scope := range []string{``, `,"tenant_id":null`, `,"tenant_id":null,"partner_id":null,"platform":null`, `,"platform":false`} {
			s.admin("POST", path, `{`+fields+scope+`}`).refused(http.StatusBadRequest, surehook.InvalidRequest, "tenant_id")
		}
		for _, scope := range []string{`"tenant_id":"acme"`, `"partner_id":"hub"`} {
			s.admin("POST", path, `{`+fields+`,"platform":true,`+scope+`}`).refused(http.StatusBadRequest, surehook.InvalidRequest, "platform")
		}
	}
}

func TestOnlyATenantsKeyImpliesTheScopeOfAnEndpoint(t *testing.T) {
	s := open(t)
	tenant := s.key("acme", "webhooks:manage", "events:write")
	partner := s.admin("POST", "/v1/keys", `{"partner_id":"hub","permissions":["webhooks:manage","events:write"]}`).field("key").(string)

	if a := s.do(tenant, "POST", "/v1/webhooks", `{"target":"pull"}`); a.field("tenant_id") != "acme" {
		t.Errorf("a tenant's key got %s, want an endpoint of its tenant", a.Raw)
	}
	s.do(partner, "POST", "/v1/webhooks", `{"target":"pull"}`).refused(http.StatusBadRequest, surehook.InvalidRequest, "tenant_id")
	if a := s.do(partner, "POST", "/v1/webhooks", `{"target":"pull","partner_id":"hub"}`); a.field("scope") != "partner" {
		t.Errorf("a partner's key got %s, want an endpoint of the partner", a.Raw)
	}
	for _, key := range []string{tenant, partner} {
		s.do(key, "POST", "/v1/webhooks", `{"target":"pull","platform":true}`).refused(http.StatusForbidden, surehook.Forbidden, "")
		s.do(key, "POST", "/v1/events", `{"type":"a.b","data":1,"platform":true}`).refused(http.StatusForbidden, surehook.Forbidden, "")
	}
}

func TestEveryFormatOfAnEventCanSayThatItHasNoTenant(t *testing.T) {
	s := open(t)
	s.hook(`{"target":"pull","tenant_id":"acme"}`)
	const cloud = `{"specversion":"1.0","id":"1","source":"/shop","type":"a.b"`
	structured := []string{"Content-Type", "application/cloudevents+json"}
	binary := []string{"Ce-Specversion", "1.0", "Ce-Id", "2", "Ce-Source", "/shop", "Ce-Type", "a.b"}

	for _, a := range []answer{
		s.admin("POST", "/v1/events", `{"type":"a.b","data":1}`),
		s.admin("POST", "/v1/events", `{"type":"a.b","data":1,"tenant_id":null,"platform":null}`),
	} {
		a.refused(http.StatusBadRequest, surehook.InvalidRequest, "tenant_id")
	}
	s.admin("POST", "/v1/events", cloud+`,"platform":"ios"}`, structured...).refused(http.StatusBadRequest, surehook.InvalidRequest, "tenantid")
	s.admin("POST", "/v1/events", `1`, binary...).refused(http.StatusBadRequest, surehook.InvalidRequest, "tenantid")
	for _, a := range []answer{
		s.admin("POST", "/v1/events", `{"type":"a.b","data":1,"platform":true}`),
		s.admin("POST", "/v1/events", cloud+`,"platform":true}`, structured...),
		s.admin("POST", "/v1/events", `1`, append(binary, "Ce-Platform", "true")...),
	} {
		if a.Status != http.StatusAccepted {
			t.Errorf("got %d %s, want 202", a.Status, a.Raw)
		}
	}
	for _, fields := range []string{`"platform":"true"`, `"platform":true,"tenant_id":"acme"`} {
		s.admin("POST", "/v1/events", `{"type":"a.b","data":1,`+fields+`}`).refused(http.StatusBadRequest, surehook.InvalidRequest, "platform")
	}

	batch := s.admin("POST", "/v1/events/batch", `{"events":[{"type":"a.b","data":1},{"type":"a.b","data":1,"platform":true}]}`).Raw
	if got := gjson.GetBytes(batch, "results.#.error.errors.0.path").Raw; got != `["events[0].tenant_id"]` {
		t.Errorf("got %s, want a refusal of only the first event", batch)
	}
}
