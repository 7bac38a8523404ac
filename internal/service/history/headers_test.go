package history_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apikeys"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/signin"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/servicetest"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

func TestForwardedHeadersAreShownOnlyWithTheData(t *testing.T) {
	const value = "private-value"
	ctx := t.Context()
	s := servicetest.New(t)
	if err := storetest.PutEventType(ctx, s.Store, &surehook.EventType{Name: servicetest.AcmeEvent.Type, Requires: "orders:read"}, nil); err != nil {
		t.Fatal(err)
	}
	if _, _, err := s.Engine.CreateWebhook(ctx, engine.Webhook{URL: servicetest.FailingReceiver(t), Tenant: "acme"}, engine.Actor{}); err != nil {
		t.Fatal(err)
	}
	ev := servicetest.AcmeEvent
	ev.Headers = map[string]string{"X-Note": value}
	by := apitypes.ByEvent{ID: must(s.Engine.Publish(ctx, ev)).ID}
	key := must(s.Store.Event(ctx, nil, by.ID)).Key
	var attempts []surehook.Attempt
	testkit.WaitFor(t, time.Minute, "an attempt", func() bool {
		attempts = must(s.Store.EventAttempts(ctx, key, 0, surehook.Page{Limit: 1}))
		return len(attempts) > 0
	})
	expect := func(who string, c *access.Principal, want bool) {
		t.Helper()
		for _, view := range []any{must(s.History.GetEvent(ctx, c, by)), must(s.History.GetAttempt(ctx, c, history.GetAttemptRequest{ByEvent: by, AttemptID: attempts[0].ID}))} {
			if text := string(must(json.Marshal(view))); strings.Contains(text, value) != want {
				t.Errorf("%s sees %s", who, text)
			}
		}
	}

	permitted := s.Caller(t, apikeys.KeyInput{TenantID: "acme", Permissions: []string{"read", "orders:read"}})
	expect("a permitted key", permitted, true)
	portal := s.PortalUser(t, signin.PortalLinkInput{TenantID: "acme"})
	expect("a session without the type's permission", portal, false)
	for _, key := range []apikeys.KeyInput{{TenantID: "acme", Permissions: []string{"read"}}, servicetest.Keys[4]} {
		expect("a key without the type's permission", s.Caller(t, key), false)
	}
	must(s.Store.Erase(ctx, storage.Erasure{Keys: []int64{key}}, 1, nil))
	expect("after the erasure, a permitted key", permitted, false)
}
