package engine_test

import (
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

const unusedURL = "http://127.0.0.1:9/in"

func expectBothRemedies(t *testing.T, err error) {
	t.Helper()
	if invalidPath(err) != "tenant_id" || !strings.Contains(err.Error(), "--tenant") || !strings.Contains(err.Error(), "--platform") {
		t.Errorf("got %v, want a refusal of tenant_id that names both remedies", err)
	}
}

func TestANewEndpointMustStateItsScope(t *testing.T) {
	b := start(t)
	_, _, err := b.CreateWebhook(t.Context(), engine.Webhook{URL: unusedURL}, engine.Actor{})
	expectBothRemedies(t, err)
	_, _, err = b.CreateWebhook(t.Context(), engine.Webhook{Pull: true}, engine.Actor{})
	expectBothRemedies(t, err)
	_, err = b.Declare(t.Context(), "new", engine.Webhook{URL: unusedURL}, engine.Actor{})
	expectBothRemedies(t, err)

	_, _, err = b.CreateWebhook(t.Context(), engine.Webhook{Tenant: "acme", Platform: true, URL: unusedURL}, engine.Actor{})
	if invalidPath(err) != "platform" {
		t.Errorf("with a tenant and Platform: got %v, want a refusal of platform", err)
	}
}

func TestDeclareAcceptsOnlyAnExistingPlatformEndpointWithoutItsScope(t *testing.T) {
	b := start(t)
	_, err := b.Declare(t.Context(), "ours", engine.Webhook{Platform: true, URL: unusedURL}, engine.Actor{})
	b.require(err)
	_, err = b.Declare(t.Context(), "ours", engine.Webhook{URL: unusedURL, Description: "changed"}, engine.Actor{})
	b.require(err)

	_, err = b.Declare(t.Context(), "theirs", engine.Webhook{Tenant: "acme", URL: unusedURL}, engine.Actor{})
	b.require(err)
	_, err = b.Declare(t.Context(), "theirs", engine.Webhook{URL: unusedURL}, engine.Actor{})
	expectBothRemedies(t, err)
}

func TestAnEventWithoutATenantIsRefusedIfOnlyCustomersSubscribe(t *testing.T) {
	acme := engine.Webhook{Tenant: "acme"}
	for name, c := range map[string]struct {
		endpoints []engine.Webhook
		refused   bool
	}{
		"no endpoints":           {nil, false},
		"all types":              {[]engine.Webhook{acme}, true},
		"the exact type":         {[]engine.Webhook{{Tenant: "acme", EventTypes: []string{"order.item.paid"}}}, true},
		"a prefix":               {[]engine.Webhook{{Tenant: "acme", EventTypes: []string{"order.*"}}}, true},
		"other types":            {[]engine.Webhook{{Tenant: "acme", EventTypes: []string{"order.item", "orders.*"}}}, false},
		"a disabled customer":    {[]engine.Webhook{{Tenant: "acme", Disabled: true}}, true},
		"a partner":              {[]engine.Webhook{{Partner: "hub"}}, true},
		"the platform":           {[]engine.Webhook{acme, {Platform: true}}, false},
		"a disabled platform":    {[]engine.Webhook{acme, {Platform: true, Disabled: true}}, false},
		"a paused platform":      {[]engine.Webhook{acme, {Platform: true, Limits: surehook.Limits{Paused: true}}}, false},
		"the platform's others":  {[]engine.Webhook{acme, {Platform: true, Disabled: true, EventTypes: []string{"user.*"}}}, true},
		"the platform's filter":  {[]engine.Webhook{acme, {Platform: true, Filter: "event.data.n == 2"}}, true},
		"a filter that it meets": {[]engine.Webhook{acme, {Platform: true, Disabled: true, Filter: "event.data.n == 1"}}, false},
	} {
		t.Run(name, func(t *testing.T) {
			b := start(t)
			var ids []string
			for _, w := range c.endpoints {
				w.Pull = true
				ep, _, err := b.CreateWebhook(t.Context(), w, engine.Actor{})
				b.require(err)
				ids = append(ids, ep.ID)
			}
			ev := surehook.Event{Type: "order.item.paid", Data: []byte(`{"n":1}`)}
			_, err := b.Publish(t.Context(), ev)
			if !c.refused {
				b.require(err)
				return
			}
			expectBothRemedies(t, err)

			stated := ev
			stated.Platform = true
			_, err = b.Publish(t.Context(), stated)
			b.require(err)
			receipts, err := b.EnqueueObserved(t.Context(), ev)
			b.require(err)
			b.require(receipts[0].Err)

			b.require(b.DeleteWebhook(t.Context(), ids[0], engine.Actor{}))
			_, err = b.Publish(t.Context(), ev)
			b.require(err)
		})
	}
}

func TestAnEnqueuedEventWithoutItsTenantIsKept(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		u := startUIDOutbox(t, dsn)
		stated := orderEvent("", "stated")
		stated.Platform = true
		u.commit(orderEvent("", "forgotten"), stated, orderEvent(u.app, "customer"))
		u.drain()
		u.receiver.Wait(t, 1)

		_, err := u.Store().Event(t.Context(), new(""), "stated")
		u.check(err)
		if _, err := u.Store().Event(t.Context(), new(""), "forgotten"); surehook.CodeOf(err) != surehook.NotFound {
			t.Errorf("got %v, want the event without a tenant to stay in the outbox", err)
		}
		want := storage.RefusedEvents{Count: 1, WithoutTenant: 1}
		if got := engineparts.Of(u.Engine).RefusedEnqueued(); got != want {
			t.Errorf("the status has %+v, want %+v", got, want)
		}
	})
}

func TestAPlatformEventBehindItsOwnersEnqueuedEventsIsNotCheckedAgain(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		u := startUIDOutbox(t, dsn)
		first, second := orderEvent("", "first"), orderEvent("", "second")
		first.Platform = true
		second.Platform = true
		u.commit(first)
		_, err := u.Publish(t.Context(), second)
		u.check(err)
		u.drain()

		ev, err := u.Store().Event(t.Context(), new(""), "second")
		u.check(err)
		if ev.Sequence != 2 {
			t.Errorf("the sequence is %d, want 2", ev.Sequence)
		}
	})
}

func TestANodeKnowsAnotherNodesNewEndpointBeforeItRefusesAnEvent(t *testing.T) {
	dsn := enginetest.Database(t)
	options := func() engine.Options {
		return engine.Options{Store: enginetest.Postgres(t, dsn), AllowNetworks: enginetest.Loopback()}
	}
	one := enginetest.Start(t, options())
	if _, _, err := one.CreateWebhook(t.Context(), engine.Webhook{Tenant: "acme", Pull: true}, engine.Actor{}); err != nil {
		t.Fatal(err)
	}
	other := enginetest.Start(t, options())
	receiver := receivertest.New(t, nil)
	if _, _, err := one.CreateWebhook(t.Context(), engine.Webhook{Platform: true, URL: receiver.URL}, engine.Actor{}); err != nil {
		t.Fatal(err)
	}
	if _, err := other.Publish(t.Context(), surehook.Event{Type: "a.b", Data: []byte(`1`)}); err != nil {
		t.Fatal(err)
	}
	receiver.Wait(t, 1)
}
