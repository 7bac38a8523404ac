package console_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const unknownTypesHeading = "Published, but not in the catalog"

func TestConsoleShowsPublishedTypesThatTheCatalogLacks(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		const page = "/console/event-types"
		s := newSite(t, dsn)
		s.rest("PUT", "/v1/partners/north", `{}`)
		s.rest("PUT", "/v1/tenants/globex", `{"partner_id":"north"}`)
		s.rest("POST", "/v1/webhooks/"+s.hook(`{"url":"`+receivertest.New(t, nil).URL+`"}`)+"/test", `{}`)
		s.publish(`{"type":"github.pull_request.closed","data":{}}`)
		s.publish(`{"type":"order.paid","tenant_id":"acme","data":{}}`)
		s.publish(`{"type":"user.joined","tenant_id":"globex","data":{}}`)
		s.publish(`{"type":"plan.ends","tenant_id":"acme","data":{},"deliver_at":"` + time.Now().Add(time.Hour).Format(time.RFC3339) + `"}`)
		misspelled := s.publish(`{"type":"order.payed","tenant_id":"acme","data":{}}`)
		b := s.signIn(adminKey)
		b.lacks(b.get(page), unknownTypesHeading)

		s.rest("PUT", "/v1/event-types/order.paid", `{}`)
		b.sees(b.get(page), 200, unknownTypesHeading, `href="/console/events?type=order.payed"`, "user.joined", "plan.ends")
		b.lacks(b.get(page), "type=order.paid", "type=webhook.test", "type=github.")
		b.sees(b.get("/console/events?type=order.payed"), 200, misspelled)

		tenant := s.signIn(s.key("acme", "read"))
		tenant.sees(tenant.get(page), 200, "order.payed")
		tenant.lacks(tenant.get(page), "user.joined", "plan.ends")
		partner := s.signIn(fmt.Sprint(s.rest("POST", "/v1/keys", `{"partner_id":"north","permissions":["read"]}`)["key"]))
		partner.sees(partner.get(page), 200, "user.joined")
		partner.lacks(partner.get(page), "order.payed")
		portal := s.portal("acme", "read")
		portal.lacks(portal.get("/portal/event-types"), unknownTypesHeading, "order.payed")

		s.rest("PUT", "/v1/event-types/order.payed", `{}`)
		tenant.lacks(tenant.get(page), unknownTypesHeading)
		for i := range 21 {
			s.publish(fmt.Sprintf(`{"type":"order.n%d","data":{}}`, i))
		}
		b.sees(b.get(page), 200, "And 3 more.")
		uses, err := engineparts.Of(s.e).Store.RecentTypes(t.Context(), surehook.Viewer{}, 2)
		if err != nil || len(uses) != 2 {
			t.Errorf("a sample of 2 events has the types %v (%v), want 2", uses, err)
		}
	})
}

func TestBrowserUnknownTypes(t *testing.T) {
	s := lite(t)
	b := s.tab(t)
	s.rest("PUT", "/v1/event-types/order.paid", `{"description":"An order was paid."}`)
	for _, name := range []string{"order.payed", "order.payed", "customer.subscription.trial_will_end"} {
		s.publish(`{"type":"` + name + `","data":{}}`)
	}
	b.signIn(adminKey)
	b.look("/console/event-types", "unknown-types", false)
	b.see(unknownTypesHeading)
}
