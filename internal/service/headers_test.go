package service

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit"
)

func TestForwardedHeadersAreShownOnlyWithTheData(t *testing.T) {
	const value = "private-value"
	ctx := t.Context()
	s := newService(t, RequestLimits{})
	if err := s.store.PutEventType(ctx, &surehook.EventType{Name: acmeEvent.Type, Requires: "orders"}, nil); err != nil {
		t.Fatal(err)
	}
	if _, _, err := s.e.CreateWebhook(ctx, engine.Webhook{URL: failingReceiver(t), Tenant: "acme"}, engine.Actor{}); err != nil {
		t.Fatal(err)
	}
	ev := acmeEvent
	ev.Headers = map[string]string{"X-Note": value}
	by := ByEvent{ID: must(s.e.Publish(ctx, ev)).ID}
	key := must(s.store.Event(ctx, nil, by.ID)).Key
	var attempts []surehook.Attempt
	testkit.WaitFor(t, time.Minute, "an attempt", func() bool {
		attempts = must(s.store.EventAttempts(ctx, key, 0, surehook.Page{Limit: 1}))
		return len(attempts) > 0
	})
	expect := func(who string, c *Principal, want bool) {
		t.Helper()
		for _, view := range []any{must(s.GetEvent(ctx, c, by)), must(s.GetAttempt(ctx, c, GetAttemptRequest{ByEvent: by, AttemptID: attempts[0].ID}))} {
			if text := string(must(json.Marshal(view))); strings.Contains(text, value) != want {
				t.Errorf("%s sees %s", who, text)
			}
		}
	}

	permitted := newPrincipal(t, s, KeyInput{TenantID: "acme", Permissions: []string{"read", "orders"}})
	expect("a permitted key", permitted, true)
	portal := newPrincipal(t, s, KeyInput{TenantID: "acme", Permissions: []string{"read"}})
	portal.endUser = true
	expect("a session without the type's permission", portal, false)
	must(s.store.Erase(ctx, surehook.Erasure{Keys: []int64{key}}, 1, nil))
	expect("after the erasure, a permitted key", permitted, false)
}
