package svix_test

import (
	"strings"
	"testing"
)

func TestNarrowPermissionsAreForPlatformKeys(t *testing.T) {
	s := newSite(t, "")
	for _, name := range []string{"portal:create", "catalog:write"} {
		s.has(s.call(201, "POST", "/v1/keys", `{"platform":true,"permissions":["`+name+`"]}`), "permissions", `["`+name+`"]`)
		s.has(s.call(200, "GET", "/v1/keys?limit=1", ""), "items.0.permissions", `["`+name+`"]`)
		s.call(400, "POST", "/v1/keys", `{"tenant_id":"acme","permissions":["`+name+`"]}`)
		s.call(400, "POST", "/v1/keys", `{"partner_id":"hub","permissions":["`+name+`"]}`)
		s.call(400, "POST", "/v1/keys", `{"platform":true,"permissions":["platform `+name+`"]}`)
		s.call(400, "POST", "/v1/portal-links", `{"tenant_id":"acme","permissions":["read","`+name+`"]}`)
	}
}

func TestPortalCreateGivesOnlyLinks(t *testing.T) {
	s := newSite(t, "")
	s.call(201, "POST", "app", `{"name":"Shop","uid":"shop"}`)
	key := s.asNewKey(`"permissions":["portal:create","mail:read"]`)
	if status := s.portalStatus(key.asPortalLink("shop").openPortal()); status != 200 {
		t.Errorf("the link's portal gets %d", status)
	}
	key.asAppToken("shop", `{"application":{"name":"Shop","uid":"shop"}}`).call(200, "GET", "app/shop", "")

	key.call(201, "POST", "/v1/portal-links", `{"tenant_id":"shop","permissions":["read","mail:read"]}`)
	refused := key.call(403, "POST", "/v1/portal-links", `{"tenant_id":"shop","permissions":["read","billing:read"]}`)
	if !strings.Contains(refused.Raw, "billing:read") {
		t.Errorf("the error does not name the permission: %s", refused.Raw)
	}
	const create = `{"application":{"name":"New","uid":"new"}}`
	key.call(403, "POST", "auth/app-portal-access/new", create)
	s.call(404, "GET", "app/new", "")
	s.asNewKey(`"permissions":["portal:create","events:write"]`).call(200, "POST", "auth/app-portal-access/new", create)
}

func TestCatalogWriteManagesEventTypesInSvixsAPI(t *testing.T) {
	key := newSite(t, "").asNewKey(`"permissions":["catalog:write"]`)
	key.call(201, "POST", "event-type", `{"name":"order.paid","description":"Paid"}`)
	key.call(200, "GET", "event-type/order.paid", "")
	key.call(204, "DELETE", "event-type/order.paid", "")
	key.call(204, "DELETE", "event-type/order.paid?expunge=true", "")
}
