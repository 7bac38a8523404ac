package app_test

import (
	"slices"
	"testing"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestATestOfAHiddenTypeIsLikeThatOfAnUnknownType(t *testing.T) {
	s := newMCPSite(t, "")
	labels := client.EventTypeLabels{FeatureFlags: []string{"beta"}, ExampleHeaders: map[string]string{"X-Plan": "secret"}}
	s.putType(client.EventType{Name: "with.example", Example: []byte(`{"plan":"secret"}`), EventTypeLabels: labels})
	s.putType(client.EventType{Name: "with.schema", Schema: []byte(`{"properties":{"plan":{"enum":["secret"]}}}`), EventTypeLabels: labels})
	s.putType(client.EventType{Name: "without.sample", Schema: []byte(`{"type":"string","not":{}}`), EventTypeLabels: labels})
	s.putType(client.EventType{Name: "with.permission", Requires: "mail:read", Example: []byte(`{"plan":"secret"}`), EventTypeLabels: labels})
	s.putType(client.EventType{Name: "archived", Example: []byte(`{"plan":"secret"}`),
		EventTypeLabels: client.EventTypeLabels{Archived: new(true), ExampleHeaders: labels.ExampleHeaders}})
	tenant, _ := s.key(client.KeyInput{TenantID: "acme"})
	receiver := receivertest.New(t, nil)
	endpoint, err := tenant.CreateWebhook(t.Context(), client.WebhookInput{URL: receiver.URL, EventTypes: []string{"other"}, Envelope: "payload"})
	s.check(endpoint, err)
	send := func(api *client.Client, event client.TestEvent) string {
		t.Helper()
		s.check(api.SendTest(t.Context(), endpoint.ID, event))
		requests := receiver.Requests()
		last := requests[len(requests)-1]
		return last.Get("X-Plan") + " " + string(last.Body)
	}
	for _, event := range []client.TestEvent{{}, {Data: []byte(`{"own":1}`)}, {Headers: map[string]string{"X-Plan": "own"}}} {
		event.Type = "unknown"
		want := send(tenant, event)
		for _, event.Type = range []string{"with.example", "with.schema", "without.sample", "with.permission", "archived"} {
			if got := send(tenant, event); got != want {
				t.Errorf("a test of %s sent %s, want %s", event.Type, got, want)
			}
		}
	}
	if got, want := send(s.Client, client.TestEvent{Type: "with.example"}), `secret {"plan":"secret"}`; got != want {
		t.Errorf("the platform's test sent %s, want %s", got, want)
	}
}

func TestAPartnerSeesNoInternalType(t *testing.T) {
	s := newMCPSite(t, "")
	s.putType(client.EventType{Name: "archived", Archived: new(true)})
	s.putType(client.EventType{Name: "internal", Schema: []byte(`{"x-internal":true}`)})
	s.putType(client.EventType{Name: "public"})
	partner, _ := s.key(client.KeyInput{PartnerID: "hub", Permissions: []string{"read"}})
	types, err := partner.EventTypes(t.Context())
	s.check(types, err)
	var names []string
	for _, eventType := range types {
		names = append(names, eventType.Name)
	}
	if !slices.Contains(names, "public") || slices.Contains(names, "archived") || slices.Contains(names, "internal") {
		t.Errorf("the partner sees %q, want public but neither archived nor internal", names)
	}
}
