package upgradetest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/signing"
)

func TestResponsesAreUnchanged(t *testing.T) {
	testkit.Essential(t)
	eachRelease(t, engine.Options{APIOnly: true}, func(t *testing.T, s *server) {
		if len(s.Responses) == 0 {
			t.Fatal("the fixture has no responses")
		}
		if strings.HasSuffix(t.Name(), "/migrate-store") { // it renumbers dead letters
			for _, letter := range s.Responses["/v1/dead-letters"].(map[string]any)["items"].([]any) {
				delete(letter.(map[string]any), "id")
			}
		}
		for path, want := range s.Responses {
			compare(t, path, s.call(t, "GET", path, ""), want)
		}
	})
}

// compare reports the JSON values of want that differ in got. New fields are allowed.
func compare(t *testing.T, path string, got, want any) {
	switch want := want.(type) {
	case map[string]any:
		fields, _ := got.(map[string]any)
		for name, value := range want {
			if name == "waiting_reason" { // it depends on the time and the running nodes
				continue
			}
			if name == "legacy_concurrency" { // a migration has replaced it with limits.concurrency
				continue
			}
			compare(t, path+"."+name, fields[name], value)
		}
	case []any:
		items, _ := got.([]any)
		if len(items) != len(want) {
			t.Fatalf("%s: got %d items, want %d", path, len(items), len(want))
		}
		for i := range want {
			compare(t, fmt.Sprintf("%s[%d]", path, i), items[i], want[i])
		}
	default:
		if got != want {
			t.Errorf("%s: got %v, want %v", path, got, want)
		}
	}
}

func TestStoredEventsAreDelivered(t *testing.T) {
	testkit.Essential(t)
	secret, err := signing.ParseSecret(signingSecret)
	check(t, err)
	eachRelease(t, engine.Options{}, func(t *testing.T, s *server) {
		s.call(t, "PATCH", s.webhook("paused"), `{"paused":false}`)
		s.call(t, "POST", s.webhook("dead")+"/deliveries/dead-2/replay", "")
		s.call(t, "POST", "/v1/events", `{"id":"ordered-4","type":"ordered.created","tenant_id":"acme","owner":"ordered","data":1}`)

		// Event IDs with their attempt numbers.
		want := strings.Fields(`dead-2/2 ordered-1/2 ordered-2/1 ordered-3/1 ordered-4/1
			paused-1/1 paused-2/1 paused-3/1 retry-1/2 retry-2/2 retry-3/2`)
		var got, sequence []string
		for _, r := range s.receiver.Wait(t, len(want)) {
			check(t, signing.Verify([]signing.Key{secret}, r.Get("webhook-signature"), r.ID(), r.Get("webhook-timestamp"), r.Body, r.At, time.Hour))
			got = append(got, r.ID()+"/"+r.Get("Surehook-Attempt"))
			if strings.HasPrefix(r.ID(), "ordered") {
				sequence = append(sequence, r.Get("Surehook-Sequence"))
			}
		}
		if slices.Sort(got); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
		if !slices.Equal(sequence, []string{"1", "2", "3", "4"}) {
			t.Errorf("ordered events arrived as %v", sequence)
		}
		if inbox := s.call(t, "GET", s.webhook("pull")+"/events", ""); len(inbox["items"].([]any)) != 3 {
			t.Errorf("want 3 events in the inbox, got %v", inbox)
		}
	})
}

func TestTheFormerDefaultCapBecomesAnExplicitOne(t *testing.T) {
	eachUpgrade(t, firstRelease, engine.Options{APIOnly: true}, func(t *testing.T, s *server) {
		for _, step := range []struct {
			endpoint, patch string
			limit           any // limits.concurrency
			adaptive        bool
		}{
			{"ok", `{"description":"renamed","paused":true}`, 8.0, false},
			{"ok", `{"limits":{"attempts":3}}`, 8.0, false},
			{"ok", `{"concurrency":0}`, nil, true},
			{"ok", `{"limits":{"attempts":3}}`, nil, true},
			{"dead", `{"limits":{"concurrency":0}}`, nil, true},
			{"paused", `{"description":"has a chosen cap of 8"}`, 8.0, false},
			{"pull", `{"description":"has no cap"}`, nil, false},
		} {
			s.call(t, "PATCH", s.webhook(step.endpoint), step.patch)
			compare(t, step.endpoint+" after "+step.patch, s.call(t, "GET", s.webhook(step.endpoint), ""), map[string]any{
				"limits": map[string]any{"concurrency": step.limit}, "adaptive_concurrency": step.adaptive, "effective_limits": map[string]any{"concurrency": 8.0}})
		}
	})
}
