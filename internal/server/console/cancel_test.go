package console_test

import (
	"net/http"
	"strings"
	"testing"
)

func TestAPortalCancelsOnlyItsOwnDeliveries(t *testing.T) {
	s := lite(t)
	own := s.hook(`{"tenant_id":"acme","target":"pull"}`)
	other := s.hook(`{"tenant_id":"other","target":"pull"}`)
	platform := s.hook(`{"platform":true,"target":"pull"}`)
	s.publish(`{"id":"wrong","type":"order.sent","tenant_id":"acme","data":1}`)
	s.publish(`{"id":"foreign","type":"order.sent","tenant_id":"other","data":1}`)
	portal := s.portal("acme", "read", "webhooks:manage")
	expect := func(a answer, status int, text string) {
		t.Helper()
		if a.Status != status || !strings.Contains(a.Body, text) {
			t.Errorf("status %d, want %d and %q in:\n%s", a.Status, status, text, a.Body)
		}
	}
	const path = "/portal/events/cancel/deliveries"
	expect(portal.get("/portal/events/wrong"), http.StatusOK, "Cancel this delivery")
	expect(portal.get("/portal/events?type=order.sent"), http.StatusOK, "/events/cancel/deliveries?type=order.sent")
	expect(portal.get(path+"?type=order.sent"), http.StatusOK, "1 pending delivery matches")
	expect(portal.post(path, "sure", "yes"), http.StatusBadRequest, "")
	expect(portal.post(path+"?type=order.sent"), http.StatusBadRequest, "Confirm")
	expect(portal.post(path+"?type=order.sent&webhook_id=", "sure", "yes"), http.StatusBadRequest, "")
	expect(portal.post(path+"?webhook_id="+other, "sure", "yes"), http.StatusNotFound, "")
	expect(portal.post(path+"?id=foreign", "sure", "yes"), http.StatusBadRequest, "")
	expect(s.portal("acme", "read").post(path+"?type=order.sent", "sure", "yes"), http.StatusForbidden, "")

	expect(portal.post(path+"?type=order.sent", "sure", "yes"), http.StatusOK, "1 delivery canceled")
	expect(portal.get("/portal/events/wrong"), http.StatusOK, "the delivery was canceled")
	expect(portal.get("/portal/events?status=canceled"), http.StatusOK, "1 canceled")
	for hook, want := range map[string]int{own: 0, other: 1, platform: 2} {
		if items, _ := s.rest("GET", "/v1/deliveries?webhook_id="+hook, "")["items"].([]any); len(items) != want {
			t.Errorf("%s has %d pending deliveries, want %d", hook, len(items), want)
		}
	}
}

func TestAnEndpointsPageOffersToCancelWhatNoLongerMatches(t *testing.T) {
	s := lite(t)
	hook := s.hook(`{"tenant_id":"acme","target":"pull"}`)
	portal := s.portal("acme", "read", "webhooks:manage")
	page := portal.get("/portal/endpoints/" + hook + "?done=saved&unsubscribed=2&more=false")
	link := "/events/cancel/deliveries?webhook_id=" + hook + "&amp;unsubscribed=yes"
	if !strings.Contains(page.Body, "2 pending deliveries no longer match") || !strings.Contains(page.Body, link) {
		t.Errorf("the page lacks the count or the link:\n%s", page.Body)
	}
}
