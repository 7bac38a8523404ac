package api_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func scheduledEvent(id, tenant string, delay time.Duration) string {
	return fmt.Sprintf(`{"id":%q,"tenant_id":%q,"type":"a","data":1,"deliver_at":%q}`, id, tenant, time.Now().Add(delay).Format(time.RFC3339))
}

func TestCancelingAnEvent(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		s.publish(scheduledEvent("one", "acme", time.Hour))
		s.publish(scheduledEvent("one", "globex", time.Hour))
		s.publish(scheduledEvent("past", "acme", -time.Hour))
		s.admin("POST", "/v1/events/one/cancel", "").refused(http.StatusBadRequest, surehook.InvalidRequest, "tenant_id")
		s.admin("POST", "/v1/events/past/cancel", "").refused(http.StatusConflict, surehook.Conflict, "")
		s.do(s.key("acme", "read", "webhooks:manage"), "POST", "/v1/events/one/cancel", "").refused(http.StatusForbidden, surehook.Forbidden, "")

		publisher := s.key("globex", "events:write")
		first := s.do(publisher, "POST", "/v1/events/one/cancel", "")
		again := s.admin("POST", "/v1/events/one/cancel?tenant_id=globex", "")
		if first.field("status") != "canceled" || string(again.Raw) != string(first.Raw) {
			t.Errorf("canceling twice: %s, then %s", first.Raw, again.Raw)
		}
		if a := s.admin("POST", "/v1/events", scheduledEvent("one", "globex", 2*time.Hour)); a.field("duplicate") != true {
			t.Errorf("a repeat with another time: %s", a.Raw)
		}
		for status, tenant := range map[string]string{"scheduled": "acme", "canceled": "globex"} {
			var list struct{ Items []map[string]any }
			s.admin("GET", "/v1/events?status="+status, "").into(&list)
			if len(list.Items) != 1 || list.Items[0]["tenant_id"] != tenant || list.Items[0]["status"] != status {
				t.Errorf("%s events: %v", status, list.Items)
			}
		}
	})
}

func TestEveryPublishingRouteTakesADeliveryTime(t *testing.T) {
	s := open(t)
	s.admin("POST", "/v1/events", scheduledEvent("far", "acme", 31*24*time.Hour)).refused(http.StatusBadRequest, surehook.InvalidRequest, "deliver_at")
	s.admin("POST", "/v1/events", `{"type":"a","data":1,"deliver_at":"soon"}`).refused(http.StatusBadRequest, surehook.InvalidRequest, "deliver_at")
	s.admin("POST", "/v1/events/batch", `{"events":[`+scheduledEvent("batched", "acme", time.Hour)+`]}`)
	cloud := fmt.Sprintf(`{"specversion":"1.0","id":"cloud","source":"/s","type":"a","deliverat":%q}`, time.Now().Add(time.Hour).Format(time.RFC3339))
	s.admin("POST", "/v1/events", cloud, "Content-Type", "application/cloudevents+json")
	for _, id := range []string{"batched", "cloud"} {
		if a := s.admin("GET", "/v1/events/"+id, ""); a.field("status") != "scheduled" {
			t.Errorf("%s: %s", id, a.Raw)
		}
	}
}
