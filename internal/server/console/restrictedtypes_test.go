package console_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestRestrictedSubscriptionOffersNoButtonThatFails(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		s.rest("PUT", "/v1/event-types/mail.received", `{"requires":"mail:read"}`)
		hook := s.hook(`{"url":"http://127.0.0.1:9/in","tenant_id":"acme"}`)
		s.rest("PATCH", "/v1/webhooks/"+hook, `{"enabled":false}`)
		s.publish(`{"type":"order.paid","tenant_id":"acme","data":{}}`)
		s.rest("PATCH", "/v1/webhooks/"+hook, `{"enabled":true}`)
		page := "/portal/endpoints/" + hook

		b := s.portal("acme", "read", "webhooks:manage")
		b.sees(b.get(page), http.StatusOK, "1 undelivered event")
		b.lacks(b.get(page), "Send all now")
		review := b.get(page + "/undelivered")
		b.sees(review, http.StatusOK, "event types that you do not have access to")
		b.lacks(review, "Send 1 event now")
		b.sees(b.post(page+"/undelivered"), http.StatusForbidden)

		b = s.portal("acme", "read", "webhooks:manage", "mail:read")
		b.sees(b.get(page), http.StatusOK, "Send all now")
	})
}

func TestRestrictedSubscriptionSurvivesAnEdit(t *testing.T) {
	s := lite(t)
	s.rest("PUT", "/v1/event-types/mail.received", `{"requires":"mail:read"}`)
	const url = "http://127.0.0.1:9/in"
	b := s.portal("acme", "read", "webhooks:manage")
	for _, stored := range []string{`["*"]`, `["order.paid","mail.*"]`} {
		hook := s.hook(`{"url":"` + url + `","tenant_id":"acme","event_types":` + stored + `}`)
		before := fmt.Sprint(s.rest("GET", "/v1/webhooks/"+hook, "")["event_types"])
		page := "/portal/endpoints/" + hook
		b.sees(b.editEndpoint(page).submit("description", "Edited"), http.StatusOK, "Edited")
		if after := fmt.Sprint(s.rest("GET", "/v1/webhooks/"+hook, "")["event_types"]); after != before {
			t.Errorf("%s became %s", before, after)
		}
		b.sees(b.editEndpoint(page).submit("url", url+"/moved"), http.StatusForbidden)
		b.sees(b.editEndpoint(page).submit("other_types", "mail.received"), http.StatusForbidden)
	}
}

func TestRestrictedCatalogAsksForASelection(t *testing.T) {
	s := lite(t)
	s.rest("PUT", "/v1/event-types/order.paid", `{}`)
	s.rest("PUT", "/v1/event-types/mail.received", `{"requires":"mail:read"}`)
	b := s.portal("acme", "read", "webhooks:manage")
	refused := b.post("/portal/endpoints", "url", "http://127.0.0.1:9/in")
	b.sees(refused, http.StatusBadRequest, "Select at least one event type.")
	b.lacks(refused, "mail.received")
}

func TestThePortalTreatsAnInternalTypeAsUnknown(t *testing.T) {
	s := lite(t)
	s.rest("PUT", "/v1/event-types/order.flagged", `{"archived":true,"description":"Fraud check","example":{"score":"private-score"}}`)
	s.rest("PUT", "/v1/event-types/order.scored", `{"schema":{"type":"object","x-internal":true},"description":"Fraud check"}`)
	b := s.portal("acme", "read", "webhooks:manage")
	operator := s.signIn(adminKey)
	for _, name := range []string{"order.flagged", "order.scored"} {
		page := b.get("/portal/event-types/" + name)
		b.sees(page, http.StatusNotFound)
		b.lacks(page, "Fraud check", "private-score")
		operator.sees(operator.get("/console/event-types/"+name), http.StatusOK, "Fraud check")
	}
}
