package console_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestTheEventPageFollowsARetryToItsResult(t *testing.T) {
	s := lite(t)
	gate := make(chan struct{})
	r := receivertest.New(t, func(n int, _ receivertest.Request) receivertest.Answer {
		if n == 1 {
			return receivertest.Answer{Status: http.StatusBadGateway}
		}
		return receivertest.Answer{Gate: gate}
	})
	hook := s.hook(`{"url":"` + r.URL + `","tenant_id":"acme","ordering":"sequence","limits":{"waits_ms":[3600000],"timeout_ms":60000}}`)
	first := s.publish(`{"type":"a.b","tenant_id":"acme","owner":"o","data":1}`)
	second := s.publish(`{"type":"a.b","tenant_id":"acme","owner":"o","data":2}`)
	attempts := func() any { return s.rest("GET", "/v1/webhooks/"+hook+"/deliveries/"+first, "")["attempts"] }
	s.until("the first attempt has failed", func() bool { return attempts() == 1.0 })
	b := s.portal("acme", "read", "webhooks:manage")

	blocked := b.post("/portal/events/"+second+"/replay", "webhook_id", hook)
	b.sees(blocked, http.StatusOK, "an earlier event must be delivered first: "+first, "next attempt is at")
	sending := b.post("/portal/events/"+first+"/replay", "webhook_id", hook)
	b.sees(sending, http.StatusOK, "This page shows the result")
	if blocked.Header.Get("Refresh") != "" || sending.Header.Get("Refresh") == "" {
		t.Error("only the page of a retry that is being sent should reload itself")
	}
	close(gate)
	s.until("the retry is recorded", func() bool { return attempts() == 2.0 })
	b.sees(b.get("/portal/events/"+first+"?attempts=1&retried="+hook), http.StatusOK, "The retry succeeded with HTTP 200")
}

func TestSearchMatchesATenantsWholeName(t *testing.T) {
	s := lite(t)
	events := map[string]string{}
	for i, name := range []string{"Blue Yonder Air", "Blue Yonder", "Blue Bottle", "Blue Origin", "Blue Apron"} {
		tenant := fmt.Sprint("t-", i)
		s.rest("PUT", "/v1/tenants/"+tenant, `{"name":"`+name+`"}`)
		events[name] = s.publish(`{"type":"order.paid","tenant_id":"` + tenant + `","data":{"order":"A-17"}}`)
	}
	b := s.signIn(adminKey)
	page := b.search("blue yonder air order A-17")
	b.sees(page, http.StatusOK, events["Blue Yonder Air"])
	b.lacks(page, events["Blue Yonder"], events["Blue Bottle"])

	b.sees(b.search("Blue Bottle "+events["Blue Bottle"]), http.StatusOK, "Events with this ID")

	page = b.search("Blue A-17")
	b.lacks(page, "No results")
	if n := strings.Count(page.Body, "&amp;search=A-17"); n != len(events) {
		t.Errorf("the page offers %d of %d tenants", n, len(events))
	}
}

func TestTheEventPageListsTheTenantsOfASharedID(t *testing.T) {
	s := lite(t)
	for _, tenant := range []string{"acme", "globex"} {
		s.publish(`{"id":"order-17","type":"a.b","tenant_id":"` + tenant + `","data":1}`)
	}
	b := s.signIn(adminKey)
	page := b.get("/console/events/order-17")
	b.sees(page, http.StatusOK, "order-17?tenant_id=acme", "order-17?tenant_id=globex")
	b.lacks(page, "Delivery timeline")
}

func TestTheAttemptFilterDoesNotChooseAmongASharedID(t *testing.T) {
	const several = "Several tenants have an event with this ID"
	s := lite(t)
	platform := s.hook(`{"url":"` + unusedURL + `"}`)
	own := s.hook(`{"url":"` + unusedURL + `","tenant_id":"acme"}`)
	b := s.signIn(adminKey)
	filter := func(endpoint string) answer { return b.get("/console/endpoints/" + endpoint + "?event_id=order-17") }
	s.publish(`{"id":"order-17","type":"a.b","tenant_id":"acme","data":1}`)
	b.lacks(filter(platform), several)
	s.publish(`{"id":"order-17","type":"a.b","tenant_id":"globex","data":1}`)
	b.sees(filter(platform), http.StatusBadRequest, several)
	b.lacks(filter(own), several)
}

func TestThePortalSaysWhatChangedAfterADelivery(t *testing.T) {
	s := lite(t)
	url := receivertest.New(t, nil).URL
	moved := s.hook(`{"url":"` + url + `/old","tenant_id":"acme"}`)
	deleted := s.hook(`{"url":"` + url + `/deleted","tenant_id":"acme"}`)
	event := s.publish(`{"type":"a.b","tenant_id":"acme","data":1}`)
	for _, hook := range []string{moved, deleted} {
		s.until("it is delivered", func() bool {
			return s.rest("GET", "/v1/webhooks/"+hook+"/deliveries/"+event, "")["status"] == "succeeded"
		})
	}
	s.rest("PATCH", "/v1/webhooks/"+moved, `{"url":"`+url+`/new","enabled":true}`)
	s.rest("DELETE", "/v1/webhooks/"+deleted, "")
	b := s.portal("acme", "read")
	page := b.get("/portal/events/" + event)
	b.sees(page, http.StatusOK, "went to an earlier URL", "The endpoint was deleted at", "Delivered to all 2 endpoints")
	b.lacks(page, "Not sent")
}
