package svix_test

import (
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestUIDSelectsItsApplicationInV1(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newShop(t, dsn)
		id := `"` + s.appID + `"`
		s.has(s.call(202, "POST", "/v1/events", `{"id":"e1","type":"a.b","tenant_id":"shop","data":{"n":1}}`), "deliveries", "1")
		s.receiver.Wait(s.T, 1)
		s.has(s.call(200, "GET", "/v1/events?tenant_id=shop", ""), "items.0.tenant_id", id)
		s.has(s.call(200, "GET", "/v1/events/e1?tenant_id=shop", ""), "tenant_id", id)
		s.has(s.call(201, "POST", "/v1/webhooks", s.withURL(`"tenant_id":"shop"`)), "tenant_id", id)
		s.has(s.call(200, "GET", "/v1/webhooks?tenant_id=shop", ""), "items.#", "2")
		s.has(s.call(200, "PATCH", "/v1/tenants/shop", `{"events_days":3}`), "id", id)
		s.has(s.call(200, "PUT", "/v1/tenants/shop", `{"name":"Shop"}`), "id", id)
		s.has(s.call(200, "GET", "/v1/tenants/shop", ""), "id", id)
		s.has(s.call(200, "GET", "/v1/tenants", ""), "items.#", "1")
		s.call(201, "POST", "/v1/portal-links", `{"tenant_id":"shop"}`)
		s.has(s.call(200, "GET", "/v1/audit-log?tenant_id=shop", ""), "items.0.action", `"portal_link.create"`, "items.0.tenant_id", id)

		own := s.asKey(`"tenant_id":"shop","permissions":["read","events:write"]`)
		own.call(200, "GET", "app/shop/msg", "")
		own.has(own.call(202, "POST", "/v1/events", `{"type":"a.b","tenant_id":"shop","data":{}}`), "deliveries", "2")
		s.asKey(`"tenant_id":"other","permissions":["read"]`).call(403, "GET", "/v1/events?tenant_id=shop", "")

		s.has(s.call(200, "POST", "/v1/erasures", `{"tenant_id":"shop"}`), "events", "2")
		s.has(s.call(200, "GET", "/v1/events/e1", ""), "erased", "true")
	})
}

func (s site) asKey(fields string) site {
	return s.as(s.call(201, "POST", "/v1/keys", testkit.Scoped(`{"name":"test",`+fields+`}`)).Get("key").Str)
}

func TestEventsFromBeforeAUIDAreErasedWithItsApplication(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		s.call(202, "POST", "/v1/events", `{"id":"early","type":"a.b","tenant_id":"late","data":{}}`)
		app := s.call(201, "POST", "app", `{"name":"Late","uid":"late"}`).Get("id").Raw
		s.call(202, "POST", "/v1/events", `{"id":"after","type":"a.b","tenant_id":"late","data":{}}`)
		s.has(s.call(200, "GET", "/v1/events/after", ""), "tenant_id", app)
		s.has(s.call(200, "GET", "/v1/events/early?tenant_id=late", ""), "tenant_id", `"late"`)
		s.has(s.call(200, "POST", "/v1/erasures", `{"tenant_id":"late"}`), "events", "2")

		s.call(202, "POST", "/v1/events", `{"type":"a.b","tenant_id":"later","data":{}}`)
		app = s.call(201, "POST", "app", `{"name":"Later","uid":"later"}`).Get("id").Raw
		s.has(s.call(200, "POST", "/v1/erasures", `{"tenant_id":`+app+`}`), "events", "1")
	})
}

func TestApplicationAdoptsATenantWithEndpoints(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		receiver := receivertest.New(s.T, nil)
		s.call(201, "POST", "/v1/webhooks", `{"url":"`+receiver.URL+`","tenant_id":"acme"}`)
		s.call(201, "POST", "app", `{"name":"Other","uid":"other"}`)
		s.call(409, "PATCH", "app/other", `{"uid":"acme"}`)

		s.has(s.call(201, "POST", "app?get_if_exists=true", `{"name":"Acme","uid":"acme"}`), "id", `"acme"`, "uid", `"acme"`)
		s.has(s.call(200, "POST", "app?get_if_exists=true", `{"name":"Acme","uid":"acme"}`), "id", `"acme"`)
		s.call(202, "POST", "app/acme/msg", `{"eventType":"a.b","payload":{}}`)
		s.call(202, "POST", "/v1/events", `{"type":"a.b","tenant_id":"acme","data":{}}`)
		receiver.Wait(s.T, 2)
	})
}

func TestSharedEventIDNeedsItsTenantToBeErased(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		for _, tenant := range []string{"first", "second", "third"} {
			s.call(202, "POST", "/v1/events", `{"id":"order-1","type":"a.b","tenant_id":"`+tenant+`","data":{}}`)
		}
		s.call(202, "POST", "/v1/events", `{"id":"order-10","type":"a.b","tenant_id":"fourth","data":{}}`)
		s.has(s.call(200, "GET", "/v1/events/order-1", ""), "other_tenants", `["second","third"]`)
		s.has(s.call(200, "GET", "/v1/events/order-1?tenant_id=second", ""), "other_tenants", `["first","third"]`)
		own := s.asKey(`"tenant_id":"second","permissions":["read"]`)
		own.has(own.call(200, "GET", "/v1/events/order-1", ""), "other_tenants", "")

		refusal := s.call(400, "POST", "/v1/erasures", `{"ids":["order-10","order-1"]}`)
		if !strings.Contains(refusal.Raw, "tenant_id") {
			s.Errorf("the refusal does not ask for the tenant: %s", refusal.Raw)
		}
		s.has(s.call(200, "POST", "/v1/erasures", `{"ids":["order-10"]}`), "events", "1")
		s.has(s.call(200, "POST", "/v1/erasures", `{"ids":["order-1"],"tenant_id":"second"}`), "events", "1")
		s.has(s.call(200, "GET", "/v1/events/order-1?tenant_id=first", ""), "erased", "")
	})
}

func TestNamesThatNoLongerMeanATenantAreRefused(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		const event = `{"type":"a.b","tenant_id":"shop","data":{}}`
		older := s.asKey(`"tenant_id":"shop","permissions":["events:write"]`)
		app := s.call(201, "POST", "app", `{"name":"Shop","uid":"shop"}`).Get("id").Str
		older.call(409, "POST", "/v1/events", event)

		s.call(202, "POST", "/v1/events", event)
		s.call(204, "DELETE", "app/shop", "")
		if refusal := s.call(400, "POST", "/v1/erasures", `{"tenant_id":"shop"}`).Raw; !strings.Contains(refusal, app) {
			s.Errorf("the refusal does not name the application: %s", refusal)
		}
		s.has(s.call(200, "POST", "/v1/erasures", `{"tenant_id":"`+app+`"}`), "events", "0")
	})
}
