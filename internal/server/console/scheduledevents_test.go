package console_test

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

func (s *site) schedule(id string) {
	s.publish(`{"id":"` + id + `","tenant_id":"acme","type":"order.paid","data":{},"deliver_at":"` + time.Now().Add(time.Hour).Format(time.RFC3339) + `"}`)
}

func TestCancelingAScheduledEvent(t *testing.T) {
	s := lite(t)
	s.hook(`{"tenant_id":"acme","target":"pull"}`)
	s.schedule("later")
	publisher := s.signIn(s.key("acme", "read", "events:write", "webhooks:manage"))
	portal := s.portal("acme", "read", "webhooks:manage")
	shows := func(b *browser, path, text string, want bool) {
		t.Helper()
		if page := b.get(path); page.Status != http.StatusOK || strings.Contains(page.Body, text) != want {
			t.Errorf("%s: status %d, shows %q: %t", path, page.Status, text, !want)
		}
	}
	shows(publisher, "/console/events/later", "Cancel event", true)
	shows(publisher, "/console/events/later", "First attempt scheduled", true)
	shows(publisher, "/console/events?status=scheduled", `class="badge scheduled"`, true)
	shows(publisher, "/console/events", `<option value="scheduled"`, true)
	shows(portal, "/portal/events", `<option value="scheduled"`, false)
	shows(portal, "/portal/events?status=scheduled", `class="badge scheduled"`, false)
	if page := portal.get("/portal/events/later"); page.Status != http.StatusNotFound {
		t.Errorf("a scheduled event in the portal: status %d", page.Status)
	}
	if a := portal.post("/portal/events/later/cancel", "sure", "yes"); a.Status != http.StatusForbidden {
		t.Errorf("canceling in the portal: status %d", a.Status)
	}
	if a := publisher.post("/console/events/later/cancel"); a.Status != http.StatusBadRequest {
		t.Errorf("canceling without confirmation: status %d", a.Status)
	}
	publisher.post("/console/events/later/cancel", "sure", "yes")
	shows(publisher, "/console/events/later", "<b>Canceled</b>", true)
	shows(publisher, "/console/events/later", "Cancel event", false)
	shows(publisher, "/console/events", `class="badge canceled"`, true)
	shows(portal, "/portal/events", `class="badge canceled"`, false)
}
