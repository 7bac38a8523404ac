package api_test

import (
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// eventEndpoints reads all pages, and returns each endpoint's reason, or "sent".
func (s *site) eventEndpoints(key, event string) (results, messages map[string]string) {
	s.t.Helper()
	results = map[string]string{}
	messages = map[string]string{}
	for cursor := ""; ; {
		var page struct {
			Items []client.EventEndpoint
			Next  *string
		}
		a := s.do(key, "GET", "/v1/events/"+event+"/endpoints?limit=3&cursor="+cursor, "")
		if a.Status != http.StatusOK {
			s.t.Fatalf("%d %s", a.Status, a.Raw)
		}
		a.into(&page)
		for _, e := range page.Items {
			results[e.WebhookID] = "sent"
			if e.Delivery == nil {
				results[e.WebhookID] = *e.Reason
				messages[e.WebhookID] = *e.Message
			}
		}
		if page.Next == nil {
			return results, messages
		}
		cursor = *page.Next
	}
}

func TestEveryEndpointInScopeHasAResultOrAReason(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		url := receivertest.New(t, nil).URL
		want := map[string]string{}
		add := func(result, settings string) string {
			id := s.hook(`{"url":"` + url + `","tenant_id":"acme"` + settings + `}`)
			want[id] = result
			return "/v1/webhooks/" + id
		}
		add("sent", "")
		add("not_subscribed", `,"event_types":["user.*"],"enabled":false`)
		add("filtered", `,"subjects":["x"]`)
		add("filtered", `,"identity_ids":["x"]`)
		add("filtered", `,"filter":"event.data.total > 100"`)
		add("disabled", `,"enabled":false`)
		s.admin("DELETE", add("deleted", ""), "")
		enabled := add("disabled", `,"enabled":false`)
		widened := add("not_subscribed", `,"event_types":["user.*"]`)
		swapped := add("filtered", `,"subjects":["x"]`)
		renamed := add("not_subscribed", `,"event_types":["user.*"]`)
		unfiltered := add("filtered", `,"filter":"event.data.total > 100"`)
		filteredLater := add("disabled", `,"enabled":false`)
		s.hook(`{"url":"` + url + `","tenant_id":"other"}`)
		platform := s.hook(`{"url":"` + url + `"}`)

		event := s.publish(`{"type":"order.paid","tenant_id":"acme","data":{"total":1}}`)
		add("created_later", "")
		for path, patch := range map[string]string{enabled: `{"enabled":true}`, widened: `{"event_types":["*"]}`, renamed: `{"description":"new"}`,
			swapped: `{"clear":["subjects"],"event_types":["user.*"]}`, unfiltered: `{"clear":["filter"]}`, filteredLater: `{"filter":"false","enabled":true}`} {
			if a := s.admin("PATCH", path, patch); a.Status != http.StatusOK {
				t.Fatalf("%d %s", a.Status, a.Raw)
			}
		}

		if got, _ := s.eventEndpoints(s.key("acme", "read"), event); !maps.Equal(got, want) {
			t.Errorf("the tenant sees %v, want %v", got, want)
		}
		want[platform] = "sent"
		if got, _ := s.eventEndpoints(adminKey, event); !maps.Equal(got, want) {
			t.Errorf("the platform sees %v, want %v", got, want)
		}
	})
}

func TestAnEndpointDisabledByGoneIsNamedUntilItGetsTheEvent(t *testing.T) {
	enginetest.OneStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		r := receivertest.New(t, func(int, receivertest.Request) receivertest.Answer {
			return receivertest.Answer{Status: http.StatusGone}
		})
		hook := s.hook(`{"url":"` + r.URL + `","tenant_id":"acme","event_types":["order.*"]}`)
		s.hook(`{"url":"` + receivertest.New(t, nil).URL + `"}`)
		s.publish(`{"type":"order.created","tenant_id":"acme","data":1}`)
		s.until("the endpoint is disabled", func() bool {
			ep, err := s.store.Endpoint(t.Context(), hook)
			return err == nil && !s.e.Endpoint(ep.Key).Enabled
		})
		event := s.publish(`{"type":"order.paid","tenant_id":"acme","data":1}`)
		s.publish(`{"type":"user.created","tenant_id":"acme","data":1}`)
		skipped := func() (counts []int) {
			var page struct{ Items []client.Event }
			s.admin("GET", "/v1/events?tenant_id=acme", "").into(&page)
			for _, e := range page.Items {
				if e.Type != surehook.TypeDisabled {
					counts = append(counts, e.Deliveries.Disabled)
				}
			}
			return counts
		}

		if got, messages := s.eventEndpoints(adminKey, event); got[hook] != "disabled" || !strings.Contains(messages[hook], "410 Gone") {
			t.Errorf("%v %v", got, messages)
		}
		if got := fmt.Sprint(skipped()); got != "[0 1 0]" {
			t.Errorf("the list counts %s", got)
		}
		r.Use(func(int, receivertest.Request) receivertest.Answer { return receivertest.Answer{} })
		s.admin("PATCH", "/v1/webhooks/"+hook, `{"enabled":true}`)
		s.retry(hook, event)
		if got, _ := s.eventEndpoints(adminKey, event); got[hook] != "sent" || fmt.Sprint(skipped()) != "[0 0 0]" {
			t.Errorf("after a replay: %v, and the list counts %v", got, skipped())
		}
	})
}

func TestAFilterIsNotBlamedWithoutTheEventsData(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		hook := s.hook(`{"url":"` + receivertest.New(t, nil).URL + `","filter":"event.data.total > 100"}`)
		event := s.publish(`{"type":"a.b","data":{"total":1}}`)
		if a := s.admin("POST", "/v1/erasures", `{"ids":["`+event+`"]}`); a.Status >= 300 {
			t.Fatalf("%d %s", a.Status, a.Raw)
		}
		if got, _ := s.eventEndpoints(adminKey, event); got[hook] != "unknown" {
			t.Errorf("%v", got)
		}
	})
}

func TestTheEndpointsOfASharedEventIDNeedATenant(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		s := newSite(t, dsn)
		for _, tenant := range []string{"b", "a", "c"} {
			s.publish(`{"id":"order-17","type":"a.b","tenant_id":"` + tenant + `","data":1}`)
		}
		a := s.admin("GET", "/v1/events/order-17/endpoints", "")
		a.refused(http.StatusBadRequest, surehook.InvalidRequest, "tenant_id")
		if !strings.Contains(string(a.Raw), "a, b, c") {
			t.Errorf("the tenants are not listed: %s", a.Raw)
		}
		if a := s.admin("GET", "/v1/events/order-17/endpoints?tenant_id=c", ""); a.Status != http.StatusOK {
			t.Errorf("%d %s", a.Status, a.Raw)
		}
	})
}
