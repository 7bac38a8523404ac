package api_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestEventsDuringAURLChangeAreHeldAndThenDelivered(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		for i, release := range [][3]string{{"POST", "/test", ""}, {"PATCH", "", `{"enabled":true}`}} {
			for _, profile := range []string{"standard", "sentinel", "purple-wolf"} {
				r, tenant := receivertest.New(t, nil), fmt.Sprint(profile, i)
				hook := "/v1/webhooks/" + s.hook(fmt.Sprintf(`{"url":%q,"profile":%q,"tenant_id":%q}`, r.URL, profile, tenant))
				s.admin("PATCH", hook, `{"url":"`+r.URL+`/new"}`)
				event := s.publish(`{"type":"a.b","data":{},"tenant_id":"` + tenant + `"}`)
				s.status(event, "pending")
				if a := s.admin(release[0], hook+release[1], release[2]); a.Status != 200 || a.field("skipped") != nil {
					t.Fatalf("%s: %d %s", profile, a.Status, a.Raw)
				}
				s.status(event, "succeeded")
				if got := r.Requests(); len(got) != 2-i || got[1-i].Line != "POST /new HTTP/1.1" || got[1-i].Get("webhook-test") != "" {
					t.Errorf("%s: %+v", profile, got)
				}
			}
		}
	})
}

func TestDisablingEndsTheHoldOfAURLChange(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, nil)
		hook := "/v1/webhooks/" + s.hook(`{"url":"`+r.URL+`"}`)
		s.admin("PATCH", hook, `{"url":"`+r.URL+`/new"}`)
		held := s.publish(`{"type":"a.b","data":1}`)
		if a := s.admin("PATCH", hook, `{"enabled":false}`); a.field("disabled_reason") != "manual" {
			t.Fatalf("%s", a.Raw)
		}
		s.status(held, "dead")
	})
}

func TestEnablingReportsSkippedEventsAndTheirReplay(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, nil)
		for profile, steps := range map[string][4]string{
			"standard": {`{"enabled":false}`, "PATCH", "", `{"enabled":true}`},
			"pylota":   {`{"url":"` + r.URL + `/new"}`, "POST", "/test", ""},
		} {
			hook := "/v1/webhooks/" + s.hook(fmt.Sprintf(`{"url":%q,"profile":%q,"event_types":[%[2]q]}`, r.URL, profile))
			event := `{"data":1,"type":"` + profile + `"`
			s.status(s.publish(event+`}`), "succeeded")
			s.admin("PATCH", hook, steps[0])
			s.publish(`{"type":"unsubscribed","data":1}`)
			missed := []string{s.publish(event + `}`), s.publish(event + `,"occurred_at":"` + time.Now().Add(-72*time.Hour).Format(time.RFC3339) + `"}`)}

			a := s.admin(steps[1], hook+steps[2], steps[3])
			skipped, _ := a.field("skipped").(map[string]any)
			if skipped["events"] != 2.0 || skipped["more"] != false {
				t.Fatalf("%s: %s", profile, a.Raw)
			}
			replay := strings.SplitN(fmt.Sprint(skipped["replay"]), " ", 3)
			s.admin(replay[0], replay[1], replay[2])
			for _, id := range missed {
				s.status(id, "succeeded")
			}
			if a := s.admin("GET", hook+"/skipped", ""); a.field("events") != 0.0 {
				t.Errorf("after the replay: %s", a.Raw)
			}
		}
	})
}

func TestATestDeliveryCarriesTheCallersTypeAndData(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		const data = `{"content": "hi", "n": 9007199254740993}`
		r := receivertest.New(t, nil)
		hook := "/v1/webhooks/" + s.hook(`{"url":"`+r.URL+`"}`)
		s.admin("POST", hook+"/test", `{"type":"a b"}`).refused(400, surehook.InvalidRequest, "type")
		a := s.admin("POST", hook+"/test", `{"type":"order.paid","data":`+data+`}`)
		got := r.Wait(t, 1)[0]
		if body := string(got.Body); !strings.Contains(body, `"type":"order.paid"`) || !strings.Contains(body, data) || got.Get("webhook-test") != "true" {
			t.Errorf("%s %s", got.Header, body)
		}
		s.admin("POST", hook+"/replay", fmt.Sprintf(`{"ids":[%q]}`, a.field("event_id"))).refused(400, surehook.InvalidRequest, "ids[0]")
	})
}
