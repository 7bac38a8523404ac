package engine_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func (b *bed) trySubscribe(r *receivertest.Receiver, ttl time.Duration, identities ...string) (*surehook.Endpoint, error) {
	parts := engineparts.Of(b.Engine)
	who := mcpevents.Subscriber{Key: "key_1"}
	id := who.SubscriptionID(r.URL, "a", "{}")
	existing, err := parts.Store.FindSubscription(b.t.Context(), "", "", id)
	b.require(err)
	ep, _, err := parts.Subscriptions.Subscribe(b.t.Context(), engineparts.SubscribeRequest{
		Subscription: mcpevents.Subscription{Subscriber: who, ID: id, Dialect: mcpevents.SEP, Event: "a"},
		Existing:     existing, URL: r.URL, Secret: sentinelSecret, Subjects: []string{mcpevents.AnySubject}, Identities: identities, TTL: ttl,
		AllowChallenge: func() error { return nil },
		Watch:          func(*surehook.Endpoint) (func(), error) { return func() {}, nil },
	})
	return ep, err
}

// subscribe creates or renews a receiver's subscription to the type a.
func (b *bed) subscribe(r *receivertest.Receiver, ttl time.Duration, identities ...string) *surehook.Endpoint {
	b.t.Helper()
	ep, err := b.trySubscribe(r, ttl, identities...)
	b.require(err)
	return ep
}

func TestASubscriptionLastsUntilItsRenewedEnd(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := receivertest.New(t, passing(nil))
		first := b.subscribe(r, time.Hour)
		b.leap(40 * time.Minute)
		if renewed := b.subscribe(r, time.Hour); b.endpoint(renewed.ID).Version != first.Version || len(r.Requests()) != 1 {
			t.Error("a renewal changed the configuration, or sent a challenge")
		}
		b.leap(40 * time.Minute)
		b.runJobs("sentinels")
		b.publish("a", `{}`)
		if a := b.attempt(first, 1); a.Code != surehook.OK {
			t.Errorf("after the first end, a delivery ended with %s, want a success", a.Code)
		}
		b.leap(40 * time.Minute)
		if n := b.publish("a", `{}`).Deliveries; n != 0 {
			t.Errorf("after the renewed end, an event has %d deliveries, want none", n)
		}
		again := b.subscribe(r, time.Hour)
		if again.UID != first.UID || b.publish("a", `{}`).Deliveries != 1 {
			t.Error("subscribing after the end did not start again under the same ID")
		}
	})
}

func TestASubscriptionsRetriesOutlastTenMinutes(t *testing.T) {
	b := startOn(t, "")
	r := receivertest.New(t, passing(status(502)))
	ep := b.subscribe(r, 24*time.Hour)
	id := b.publish("a", `{}`).ID
	var elapsed time.Duration
	for n := 1; elapsed < 11*time.Minute; n++ {
		a := b.attempt(ep, n)
		if a.Status != surehook.AttemptFailed {
			t.Fatalf("attempt %d is %s after %s, want another retry", n, a.Status, elapsed)
		}
		b.leap(max(b.deliveries(id)[0].NextAttemptAt.Sub(b.now()), 0))
		elapsed = b.now().Sub(ep.CreatedAt)
		b.restart()
	}
	sent := events(r)
	if first, last := sent[0].ID(), sent[len(sent)-1].ID(); first != last {
		t.Errorf("the webhook-id changed from %s to %s", first, last)
	}
}

func TestALargeEventIsASubscriptionsDeadLetter(t *testing.T) {
	b := startOn(t, "")
	r := receivertest.New(t, passing(nil))
	ep := b.subscribe(r, time.Hour)
	b.publish("a", fmt.Sprintf(`{"text":%q}`, strings.Repeat("x", 256<<10)))
	b.idle()
	if code := b.letter(ep); code != surehook.PayloadTooLarge || len(events(r)) > 0 {
		t.Errorf("got the dead letter %q and %d requests, want payload_too_large and none", code, len(events(r)))
	}
}

func TestASubscriptionGetsAScheduledEventAtItsTime(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		ep := b.subscribe(receivertest.New(t, passing(nil)), 24*time.Hour)
		due := b.now().Add(time.Hour)
		b.publishEvent(surehook.Event{Type: "a", DeliverAt: due})
		if b.endpoint(ep.ID).Sentinel.Events != 0 {
			t.Error("the sentinel's count reveals a scheduled event")
		}
		b.leap(2 * time.Hour)
		b.restart()
		if a := b.attempt(ep, 1); a.Code != surehook.OK || a.CreatedAt.Before(due) {
			t.Errorf("the attempt ended with %q at %s, want a success after %s", a.Code, a.CreatedAt, due)
		}
	})
}

func TestAScheduledEventReachesMoreSubscriptionsThanOneTransactionTakes(t *testing.T) {
	b := startOn(t, "") // PostgreSQL takes a million
	ep := b.subscribe(receivertest.New(t, passing(nil)), 24*time.Hour)
	all := b.store.MaxTargets() + 10
	for i := range all - 1 {
		clone := *ep
		clone.ID = fmt.Sprint("sen_", i)
		clone.UID = fmt.Sprint("sub_", i)
		clone.Sentinel = new(*ep.Sentinel)
		b.require(b.store.CreateEndpoint(t.Context(), &clone, 0, nil))
	}
	b.publishEvent(surehook.Event{Type: "a", DeliverAt: b.now().Add(time.Hour)})
	b.until("each subscription has a delivery that is not due", func() bool {
		pending, err := b.store.PendingCount(t.Context())
		b.require(err)
		return pending.Waiting == int64(all)
	})
}

func TestANarrowedSubscriptionLosesItsPendingDeliveries(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := receivertest.New(t, passing(nil))
		ep := b.subscribe(r, 24*time.Hour)
		for _, identity := range []string{"kept", "lost"} {
			b.publishEvent(surehook.Event{ID: identity, Type: "a", Identity: identity, DeliverAt: b.now().Add(time.Hour)})
		}
		b.subscribe(r, 24*time.Hour, "kept")
		b.leap(2 * time.Hour)
		b.restart()
		b.attempt(ep, 2)
		sent := events(r)
		if len(sent) != 1 || !strings.Contains(string(sent[0].Body), "kept") || b.letter(ep) != surehook.RemovedSentinel {
			t.Errorf("got %d requests and the dead letter %q, want one for kept, and sentinel_removed", len(sent), b.letter(ep))
		}
	})
}
