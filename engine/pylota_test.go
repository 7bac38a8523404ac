package engine_test

import (
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func pylota(w *engine.Webhook) { w.Profile = "pylota" }

func (b *bed) replayIDs(ep *surehook.Endpoint, ids ...string) engine.ReplayReceipt {
	b.t.Helper()
	receipt, err := b.Replay(b.t.Context(), ep.ID, engine.ReplayRequest{IDs: ids}, engine.Actor{})
	if err != nil {
		b.t.Fatal(err)
	}
	return receipt
}

func wantSkipped(t *testing.T, got engine.ReplayReceipt, queued int, skipped ...engine.SkippedEvent) {
	t.Helper()
	if got.Queued != queued || got.Skipped == nil || !slices.Equal(*got.Skipped, skipped) {
		t.Errorf("queued %d and skipped %v, want %d and %v", got.Queued, got.Skipped, queued, skipped)
	}
}

func TestPylotaReplaySkipsIDsWithTheirReasons(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := receivertest.New(t, nil)
		ep, _ := b.hook(r, pylota, func(w *engine.Webhook) {
			w.EventTypes = []string{"a"}
			w.Filter = `event.id != "rejected"`
		})
		b.publishEvent(surehook.Event{ID: "old", Type: "a"})
		b.idle()
		b.leap(30*day - time.Hour)
		if got := b.replayIDs(ep, "old"); got != (engine.ReplayReceipt{Queued: 1}) {
			t.Errorf("in the last hour of the window: %+v", got)
		}
		b.idle()
		b.leap(time.Hour)
		for _, id := range []string{"good", "erased", "rejected"} {
			b.publishEvent(surehook.Event{ID: id, Type: "a"})
		}
		b.publishEvent(surehook.Event{ID: "unsubscribed", Type: "b"})
		b.publishEvent(surehook.Event{ID: "backdated", Type: "a", OccurredAt: b.now().Add(-31 * day)})
		b.idle()
		if _, err := b.Erase(t.Context(), engine.EraseRequest{IDs: []string{"erased"}}, engine.Actor{}); err != nil {
			t.Fatal(err)
		}
		before := len(r.Requests())

		wantSkipped(t, b.replayIDs(ep, "old", "good", "unknown", "erased", "unsubscribed", "rejected", "backdated", "good", "old"), 1,
			engine.SkippedEvent{ID: "old", Reason: engine.SkipUnavailable},
			engine.SkippedEvent{ID: "unknown", Reason: engine.SkipUnavailable},
			engine.SkippedEvent{ID: "erased", Reason: engine.SkipUnavailable},
			engine.SkippedEvent{ID: "unsubscribed", Reason: engine.SkipUnsubscribed},
			engine.SkippedEvent{ID: "rejected", Reason: engine.SkipFiltered},
			engine.SkippedEvent{ID: "backdated", Reason: engine.SkipUnavailable})
		b.idle()
		if got := ids(r.Requests()[before:]); !slices.Equal(got, []string{"good"}) {
			t.Errorf("replayed %q", got)
		}
		if got, err := b.Replay(t.Context(), ep.ID, engine.ReplayRequest{Since: b.now().Add(-100 * day)}, engine.Actor{}); err != nil || got.Queued != 1 {
			t.Errorf("by time range: %+v, %v", got, err)
		}
	})
}

func TestPylotaReplayTreatsOtherTenantsEventsAsUnknown(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		h := newHub(t, b)
		subscribed := b.publishEvent(surehook.Event{Type: "a", Tenant: "solo"}).ID
		unsubscribed := b.publishEvent(surehook.Event{Type: "b", Tenant: "solo"}).ID
		for _, owner := range []engine.Webhook{{Tenant: "acme"}, {Partner: "hub"}} {
			ep, _ := b.hook(h.tenant, pylota, func(w *engine.Webhook) {
				w.Tenant = owner.Tenant
				w.Partner = owner.Partner
				w.EventTypes = []string{"a"}
			})
			wantSkipped(t, b.replayIDs(ep, subscribed, unsubscribed), 0,
				engine.SkippedEvent{ID: subscribed, Reason: engine.SkipUnavailable},
				engine.SkippedEvent{ID: unsubscribed, Reason: engine.SkipUnavailable})
		}
	})
}

func TestPylotaReplayToADisabledEndpointLeavesReplayableDeadLetters(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := receivertest.New(t, nil)
		ep, _ := b.hook(r, pylota)
		set(t, b, ep, false)
		id := b.publish("a", "1").ID
		b.restart()
		if got := b.replayIDs(ep, id); got.Queued != 1 {
			t.Fatalf("%+v", got)
		}
		b.until("a dead letter", func() bool { return b.letter(ep) == surehook.EndpointDisabled })
		if n := len(r.Requests()); n != 0 {
			t.Errorf("%d requests to a disabled endpoint", n)
		}
		dead := engine.ReplayRequest{Since: b.now().Add(-time.Hour), Status: "dead"}
		if _, err := b.StartReplay(t.Context(), ep.ID, dead, engine.Actor{}); surehook.CodeOf(err) != surehook.Conflict {
			t.Errorf("a background replay: %v", err)
		}
		set(t, b, ep, true)
		if got, err := b.Replay(t.Context(), ep.ID, dead, engine.Actor{}); err != nil || got.Queued != 1 {
			t.Fatalf("%+v, %v", got, err)
		}
		if got := r.Wait(t, 1)[0].ID(); got != id {
			t.Errorf("received %s, want %s", got, id)
		}
	})
}

func TestPylotaReplayToAnUntestedURLWaitsForTheTest(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := receivertest.New(t, nil)
		ep, _ := b.hook(r, pylota)
		if _, err := b.UpdateWebhook(t.Context(), ep.ID, engine.Patch{URL: new(r.URL + "/new")}, engine.Actor{}); err != nil {
			t.Fatal(err)
		}
		id := b.publish("a", "1").ID
		b.replayIDs(ep, id)
		b.restart()
		b.passTest(ep)
		if got := ids(r.Wait(t, 2)); got[1] != id {
			t.Errorf("received %q, want the test and then %s", got, id)
		}
	})
}

func (b *bed) passTest(ep *surehook.Endpoint) {
	b.t.Helper()
	if a, err := b.TestWebhook(b.t.Context(), ep.ID, engine.Actor{}); err != nil || a.Status != surehook.AttemptSucceeded {
		b.t.Fatalf("%+v, %v", a, err)
	}
}

func TestAPassingTestRestartsPylotasDayOfFailure(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		x := newAiling(t, b)
		x.fail(100)
		b.leap(23 * time.Hour)
		x.r.Use(nil)
		x.sent++
		b.passTest(x.ep)
		b.leap(2 * time.Hour)
		x.fail(1) // the new day begins here
		x.is(true, "", 101)
		b.leap(23 * time.Hour)
		x.fail(1)
		x.is(true, "", 102)

		x.sent++
		if a, err := b.TestWebhook(t.Context(), x.ep.ID, engine.Actor{}); err != nil || a.Status == surehook.AttemptSucceeded {
			t.Fatalf("a test that should fail: %+v, %v", a, err)
		}
		b.leap(time.Hour)
		x.fail(1)
		x.is(false, surehook.ReasonFailing, 103)
	})
}

func TestAPassingTestLeavesAStandardEndpointsHealth(t *testing.T) {
	b := start(t)
	ep, _ := b.hook(receivertest.New(t, fails(1, 500)), func(w *engine.Webhook) { w.Limits = surehook.Limits{Attempts: 1} })
	b.publish("a", "1")
	b.idle()
	before := b.endpoint(ep.ID).Health
	b.passTest(ep)
	if after := b.endpoint(ep.ID).Health; after != before || after.FirstFailureAt.IsZero() {
		t.Errorf("health %+v, was %+v", after, before)
	}
}

func TestPylotaCountsUnsentDeliveriesAsDead(t *testing.T) {
	endings := map[string]func(*hub, []*surehook.Endpoint){
		"disabled": func(h *hub, endpoints []*surehook.Endpoint) {
			for _, ep := range endpoints {
				set(h.t.(*testing.T), h.bed, ep, false)
			}
		},
		"held past the window": func(h *hub, _ []*surehook.Endpoint) {
			h.leap(31 * day)
			h.restart()
		},
	}
	for name, end := range endings {
		var m *measured
		var ended atomic.Int64
		observe := func(o *engine.Options) {
			m = &measured{}
			m.options(o)
			ended.Store(0)
			o.Ended = func(_ surehook.Code, n int) { ended.Add(int64(n)) }
		}
		t.Run(name, func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				b := startOn(t, dsn, observe)
				h := newHub(t, b)
				ep, _ := b.hook(h.tenant, pylota, func(w *engine.Webhook) { w.Tenant = "acme" })
				h.suspend(true)
				for _, eventType := range []string{"a", "b", "b"} {
					b.publishEvent(surehook.Event{Type: eventType, Tenant: "acme"})
				}
				b.until("the platform's delivery", func() bool { return len(m.numbers()) == 1 })
				end(h, []*surehook.Endpoint{ep, h.ofTenant, h.ofPartner})
				h.suspend(false)
				b.until("all three endpoints' deliveries have ended", func() bool { return ended.Load() == 9 })
				m.mu.Lock()
				defer m.mu.Unlock()
				if want := map[string]int{"a": 1, "b": 2}; !maps.Equal(m.dead, want) {
					t.Errorf("dead letters by type: %v, want only the pylota endpoint's %v", m.dead, want)
				}
			})
		})
	}
}
