package api_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// healthEvents returns the failing and recovered events so far, oldest first.
func (s *site) healthEvents() (types []string) {
	s.t.Helper()
	var list struct{ Items []struct{ Type string } }
	enginetest.RunJob(s.t, s.e, "outbox")
	s.admin("GET", "/v1/events?type=surehook:endpoint.*", "").into(&list)
	for _, ev := range slices.Backward(list.Items) {
		types = append(types, strings.TrimPrefix(ev.Type, "surehook:endpoint."))
	}
	return types
}

func TestAnEndpointIsFailingEverywhereFromItsFourthFailure(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		alerts := receivertest.New(t, nil)
		s.hook(`{"url":"` + alerts.URL + `","event_types":["surehook:endpoint.failing","surehook:endpoint.recovered"]}`)
		r := receivertest.New(t, nil)
		hook := s.hook(`{"url":"` + r.URL + `","event_types":["a"],"limits":{"attempts":1}}`)
		expect := func(state string, events ...string) {
			t.Helper()
			if got := s.healthEvents(); !slices.Equal(got, events) {
				t.Fatalf("the events are %q, want %q", got, events)
			}
			counts := s.admin("GET", "/v1/overview", "").field("webhooks").(map[string]any)
			for _, listed := range []string{"degraded", "failing"} {
				items := s.admin("GET", "/v1/webhooks?state="+listed, "").field("items").([]any)
				if (len(items) == 1) != (listed == state) || counts[listed] != float64(len(items)) {
					t.Fatalf("%d endpoints are listed as %s, and %v are counted, want the endpoint to be %s", len(items), listed, counts[listed], state)
				}
			}
			if metric, err := engineparts.Of(s.e).Store.Counts(t.Context()); err != nil || float64(metric.Failing) != counts["failing"] {
				t.Fatalf("the metric counts %d failing endpoints, want %v: %v", metric.Failing, counts["failing"], err)
			}
		}
		fail := func(times int) {
			for range times {
				s.ends("dead", "")
			}
		}
		r.Use(respond(500))
		fail(3)
		expect("degraded")
		fail(1)
		expect("failing", "failing")
		r.Use(nil)
		s.ends("succeeded", "")
		expect("healthy", "failing", "recovered")

		s.admin("PATCH", "/v1/webhooks/"+hook, `{"transform":"event.data.missing"}`)
		fail(3)
		expect("degraded", "failing", "recovered")
		fail(1)
		expect("failing", "failing", "recovered", "failing")
	})
}

func TestATenantIsToldWhyItsEndpointWasDisabled(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		alerts := receivertest.New(t, nil)
		s.hook(`{"url":"` + alerts.URL + `","tenant_id":"acme","event_types":["` + surehook.TypeEndpointDisabled + `"]}`)
		hook := s.hook(`{"url":"` + receivertest.New(t, respond(410)).URL + `","tenant_id":"acme"}`)
		s.publish(`{"type":"a","tenant_id":"acme","data":1}`)
		alerts.Wait(t, 1)
		s.admin("PATCH", "/v1/webhooks/"+hook, `{"enabled":true}`)
		s.admin("PATCH", "/v1/webhooks/"+hook, `{"enabled":false}`)
		got := alerts.Wait(t, 2)
		for i, reason := range []string{"gone", "manual"} {
			if body := string(got[i].Body); !strings.Contains(body, `"disabled_reason":"`+reason+`"`) || !strings.Contains(body, hook) {
				t.Errorf("%s", body)
			}
		}
	})
}

func TestPlatformAndPartnerEndpointsAreToldTheTenant(t *testing.T) {
	s := open(t)
	s.admin("PUT", "/v1/partners/p1", `{}`)
	s.admin("PUT", "/v1/tenants/acme", `{"partner_id":"p1"}`)
	for settings, want := range map[string]string{
		`"profile":"standard"`: "acme", `"partner_id":"p1"`: "acme", `"tenant_id":"acme"`: "", `"profile":"pylota"`: "", `"profile":"sentinel"`: "",
	} {
		r := receivertest.New(t, nil)
		hook := s.hook(`{"url":"` + r.URL + `",` + settings + `}`)
		s.publish(`{"type":"a","tenant_id":"acme","data":1}`)
		if got := r.Wait(t, 1)[0].Get("Surehook-Tenant"); got != want {
			t.Errorf("%s: %q", settings, got)
		}
		enginetest.WaitRecorded(t, s.e)
		if shown := s.admin("GET", s.latestAttempt(hook), "").Raw; strings.Contains(string(shown), "Surehook-Tenant") != (want != "") {
			t.Errorf("%s: %s", settings, shown)
		}
	}
}
