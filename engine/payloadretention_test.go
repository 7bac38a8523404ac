package engine_test

import (
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/system/clock"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

// publishMessage publishes a message whose payload has a retention period, unless hours is 0.
func (b *bed) publishMessage(hours int, change ...func(*surehook.Event)) string {
	b.t.Helper()
	ev := surehook.Event{Type: "a", Tenant: "acme", Data: []byte(`{}`), Message: &surehook.Message{RetentionHours: hours}}
	for _, f := range change {
		f(&ev)
	}
	receipt, err := b.Publish(b.t.Context(), ev)
	if err != nil {
		b.t.Fatal(err)
	}
	return receipt.ID
}

// expirePayloads runs the job, and checks which events are erased afterward.
func (b *bed) expirePayloads(want map[string]bool) {
	b.t.Helper()
	b.runJobs("clock checkpoint", "payload retention")
	for id, erased := range want {
		if ev, err := b.store.Event(b.t.Context(), nil, id); err != nil || ev.Erased != erased {
			b.t.Fatalf("got %+v, %v, want it erased: %t", ev, err, erased)
		}
	}
}

func TestAPayloadIsErasedWhenItsPeriodEnds(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		b.hook(receivertest.New(t, nil), func(w *engine.Webhook) { w.Tenant, w.Limits.Paused = "acme", true })
		short, long := b.publishMessage(2), b.publishMessage(120)
		scheduled := b.publishMessage(2, func(ev *surehook.Event) { ev.DeliverAt = b.now().Add(2 * time.Hour) })
		unlimited := b.publishMessage(0, func(ev *surehook.Event) { ev.Message.Tags = []string{`"retention_hours":1`} })
		b.expirePayloads(map[string]bool{short: false})

		b.leap(3 * time.Hour)
		b.expirePayloads(map[string]bool{short: true, long: false, scheduled: false, unlimited: false})
		if got := b.deliveries(short); len(got) != 1 || got[0].Status != surehook.Dead || got[0].LastCode != surehook.EventUnavailable {
			t.Errorf("the deliveries are %+v, want one that failed with event_unavailable", got)
		}
		b.awaitLog("pending deliveries expired")

		b.leap(5 * day)
		b.expirePayloads(map[string]bool{long: true, scheduled: true, unlimited: false})
	})
}

// The messages share one time, and need several steps.
func TestPayloadsThatExpiredDuringDowntimeAreErasedAfterTheirDelivery(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn, func(o *engine.Options) { o.APIOnly = true })
		r := receivertest.New(t, nil)
		b.hook(r, onlyType("wanted"), func(w *engine.Webhook) { w.Tenant = "acme" })
		now := b.now()
		atOnce := func(ev *surehook.Event) { ev.OccurredAt = now }
		waiting := b.publishMessage(1, atOnce, func(ev *surehook.Event) { ev.Type = "wanted" })
		want := map[string]bool{waiting: false}
		for range 210 {
			want[b.publishMessage(1, atOnce)] = false
		}
		payload, err := b.store.Event(t.Context(), nil, waiting)
		b.require(err)
		b.opt.APIOnly = false
		b.downtime(2 * time.Hour)
		b.expirePayloads(want)
		if got := r.Wait(t, 1)[0].Body; !strings.Contains(string(got), string(payload.Data)) {
			t.Errorf("the receiver got %s, want the payload", got)
		}
		enginetest.WaitRecorded(t, b.Engine)

		b.leap(clock.Settle)
		for id := range want {
			want[id] = true
		}
		b.expirePayloads(want)
	})
}
