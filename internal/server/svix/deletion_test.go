package svix_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// refusesDeletion expects 409, with a remedy in the message.
func (s site) refusesDeletion(path, remedy string) {
	s.Helper()
	if refusal := s.call(409, "DELETE", path, "").Raw; !strings.Contains(refusal, remedy) {
		s.Errorf("the refusal of %s is %s, want %q in it", path, refusal, remedy)
	}
}

// requireNoHistory checks that a new key of a tenant finds nothing of the event with the ID old.
func (s site) requireNoHistory(tenant string) {
	s.Helper()
	successor := s.asNewKey(`"tenant_id":"` + tenant + `",` + allTenantPermissions)
	successor.call(404, "GET", "/v1/events/old", "")
	s.has(successor.call(200, "GET", "/v1/events", ""), "items.#", "0")
	s.has(successor.call(200, "GET", "/v1/sessions", ""), "items.#", "0")
	successor.call(202, "POST", "/v1/events", `{"id":"old","type":"a.b","owner":"o","data":"new"}`)
	s.has(successor.call(200, "GET", "/v1/events/old", ""), "data", `"new"`, "sequence", "1")
}

func (s site) publishOld(tenant string) {
	s.Helper()
	s.call(202, "POST", "/v1/events", `{"id":"old","type":"a.b","tenant_id":"`+tenant+`","owner":"o","data":"old"}`)
}

func TestATenantIsDeletedOnlyAfterOffboardingAndErasure(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		s.call(201, "POST", "app", `{"name":"Shop","uid":"application"}`)
		key := s.asNewKey(`"tenant_id":"keyed",` + allTenantPermissions)
		for _, tenant := range []string{"hooked", "application"} {
			s.call(201, "POST", "/v1/webhooks", `{"tenant_id":"`+tenant+`","target":"pull"}`)
		}
		s.publishOld("bystander")
		for _, tenant := range []string{"keyed", "hooked", "application"} {
			path := "/v1/tenants/" + tenant
			s.publishOld(tenant)
			s.call(200, "PUT", "/v1/sessions/agent?tenant_id="+tenant, "")
			for _, status := range []string{"active", "suspended"} {
				s.call(200, "PATCH", path, `{"status":"`+status+`"}`)
				s.refusesDeletion(path, "offboard it first")
			}
			s.call(200, "POST", path+"/offboard", "")
			s.refusesDeletion(path, "erase them first")
			s.has(s.call(200, "GET", "/v1/events/old?tenant_id="+tenant, ""), "data", `"old"`)
			s.call(200, "POST", "/v1/erasures", `{"tenant_id":"`+tenant+`"}`)
			s.call(204, "DELETE", path, "")
			s.call(404, "GET", path, "")
			s.call(404, "DELETE", path, "")
			s.requireNoHistory(tenant)
		}
		key.call(401, "GET", "/v1/webhooks", "")
		s.call(404, "GET", "app/application", "")
		s.has(s.call(200, "GET", "/v1/events/old?tenant_id=bystander", ""), "data", `"old"`)
	})
}

func TestADeletedApplicationLeavesNoAccessAndNoMessages(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newShop(t, dsn)
		c := s.issueCredentials()
		s.call(200, "PATCH", mainEndpoint, `{"disabled":true}`) // a delivery in flight would keep its event's record
		underUID := s.asNewKey(`"tenant_id":"store",` + allTenantPermissions)
		s.publishOld("store")
		s.publishOld("shop")
		s.call(200, "PUT", "/v1/sessions/agent?tenant_id=shop", "")
		s.call(200, "PATCH", "app/shop", `{"uid":"store"}`)
		s.call(200, "PATCH", "/v1/tenants/store", `{"status":"suspended"}`)

		s.call(204, "DELETE", "app/store", "")
		s.expect("after the deletion", http.StatusUnauthorized, c.keys, c.portal)
		underUID.call(401, "GET", "/v1/webhooks", "")
		s.call(404, "GET", "/v1/sessions/agent?tenant_id="+s.appID, "")
		s.requireNoHistory(s.appID)
		s.requireNoHistory("store")
	})
}

func TestADeletedPartnerLeavesNothingToItsSuccessor(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		const path, remedy = "/v1/partners/hub", "first revoke its keys"
		s.call(200, "PUT", path, `{}`)
		s.call(200, "PATCH", "/v1/tenants/acme", `{"partner_id":"hub"}`)
		s.publishOld("acme")
		s.refusesDeletion(path, remedy)
		s.call(200, "PATCH", "/v1/tenants/acme", `{"clear":["partner_id"]}`)

		hook := s.call(201, "POST", "/v1/webhooks", `{"partner_id":"hub","target":"pull"}`).Get("id").Str
		s.refusesDeletion(path, remedy)
		s.call(204, "DELETE", "/v1/webhooks/"+hook, "")

		key := s.call(201, "POST", "/v1/keys", `{"partner_id":"hub","permissions":["read"]}`)
		s.refusesDeletion(path, remedy)
		s.has(s.as(key.Get("key").Str).call(200, "GET", "/v1/events", ""), "items.#", "1")
		s.call(204, "DELETE", "/v1/keys/"+key.Get("id").Str, "")

		s.call(200, "PUT", "/v1/sessions/agent?partner_id=hub", "")
		s.call(204, "DELETE", path, "")
		successor := s.asNewKey(`"partner_id":"hub","permissions":["read","events:pull"]`)
		s.has(successor.call(200, "GET", "/v1/sessions", ""), "items.#", "0")
		successor.call(404, "GET", "/v1/events/old", "")
		s.has(successor.call(200, "GET", "/v1/events", ""), "items.#", "0")
		s.has(s.call(200, "GET", "/v1/events/old", ""), "data", `"old"`)
	})
}

func TestAnIdentityOfATenantIsNotErasedWithoutTheTenant(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		const ann = `{"identity_id":"ann"}`
		s.has(s.call(200, "POST", "/v1/erasures", ann), "events", "0")
		s.call(202, "POST", "/v1/events", `{"id":"own","type":"a.b","tenant_id":"acme","identity_id":"ann","data":1}`)
		if refusal := s.call(400, "POST", "/v1/erasures", ann).Raw; !strings.Contains(refusal, "tenant_id") || !strings.Contains(refusal, "acme") {
			t.Errorf("the refusal is %s, want it to ask for the tenant acme", refusal)
		}
		s.has(s.call(200, "POST", "/v1/erasures", `{"identity_id":"bob"}`), "events", "0")

		s.call(202, "POST", "/v1/events", `{"type":"a.b","identity_id":"ann","data":1}`)
		s.has(s.call(200, "POST", "/v1/erasures", ann), "events", "1")
		s.has(s.call(200, "POST", "/v1/erasures", ann), "events", "0")
		s.has(s.call(200, "GET", "/v1/events/own", ""), "data", "1")
	})
}
