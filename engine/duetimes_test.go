package engine_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

const wrongBy = 365 * 24 * time.Hour

// retrying creates an endpoint for one event type, with one retry delay.
func (b *bed) retrying(r *receivertest.Receiver, eventType string, delay time.Duration) *surehook.Endpoint {
	b.t.Helper()
	ep, _ := b.hook(r, func(w *engine.Webhook) {
		w.EventTypes = []string{eventType}
		w.Limits = surehook.Limits{Waits: []time.Duration{delay}, Attempts: 100}
	})
	return ep
}

func (b *bed) publishEvent(ev surehook.Event) engine.Receipt {
	b.t.Helper()
	ev.Data = []byte(`1`)
	receipt, err := b.Publish(b.t.Context(), ev)
	b.require(err)
	return receipt
}

// awaitRetry waits until an event's first attempt is recorded, and returns when the next is due.
func (b *bed) awaitRetry(id string) time.Time {
	b.t.Helper()
	b.until("the attempt is recorded", func() bool { return b.deliveries(id)[0].Attempts > 0 })
	return b.deliveries(id)[0].NextAttemptAt
}

// eachCorrection runs a test that starts with a clock that is ahead. Its function correct
// sets the clock right, while the engine runs or between two processes.
func eachCorrection(t *testing.T, test func(t *testing.T, b *bed, correct func())) {
	for name, restart := range map[string]bool{"running": false, "stopped": true} {
		for _, ahead := range []time.Duration{time.Hour, wrongBy} {
			t.Run(fmt.Sprint(name, "/", ahead), func(t *testing.T) {
				t.Parallel()
				enginetest.EachStore(t, func(t *testing.T, dsn string) {
					b := startOn(t, dsn)
					b.leap(ahead)
					b.restart()
					test(t, b, func() {
						if restart {
							b.close()
							defer b.open()
						}
						b.leap(-ahead)
					})
				})
			})
		}
	}
}

func TestRetriesThatAForwardStepMakesDueAreSent(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := receivertest.New(t, always(receivertest.Answer{Status: 500}))
		b.retrying(r, "a", 5*time.Hour)
		for range 5 {
			b.awaitRetry(b.publish("a", "1").ID)
		}
		r.Use(nil)
		b.leap(10 * time.Hour)
		b.idle()
	})
}

func TestDeliveriesContinueAfterTheClockIsCorrected(t *testing.T) {
	t.Parallel()
	eachCorrection(t, func(t *testing.T, b *bed, correct func()) {
		down := receivertest.New(t, always(receivertest.Answer{Status: 500}))
		b.hook(down, func(w *engine.Webhook) {
			w.EventTypes = []string{"ordered"}
			w.Ordered = true
			w.Limits = surehook.Limits{Waits: []time.Duration{time.Second}, Attempts: 100}
		})
		b.awaitRetry(b.publishEvent(surehook.Event{Type: "ordered", Owner: "o"}).ID)
		b.publishEvent(surehook.Event{Type: "ordered", Owner: "o"})

		paused := b.retrying(receivertest.New(t, nil), "first", time.Hour)
		_, err := b.UpdateWebhook(t.Context(), paused.ID, engine.Patch{Paused: new(true)}, engine.Actor{})
		b.require(err)
		b.publish("first", "1")

		correct()
		down.Use(nil)
		_, err = b.UpdateWebhook(t.Context(), paused.ID, engine.Patch{Paused: new(false)}, engine.Actor{})
		b.require(err)
		b.idle()
	})
}

func TestACorrectionKeepsRetryDelaysAndSchedules(t *testing.T) {
	t.Parallel()
	eachCorrection(t, func(t *testing.T, b *bed, correct func()) {
		const delay = 20 * time.Minute
		b.retrying(receivertest.New(t, always(receivertest.Answer{Status: 500})), "retry", delay)
		retry := b.publish("retry", "1").ID
		b.awaitRetry(retry)
		b.retrying(receivertest.New(t, nil), "scheduled", delay)
		at := b.now().Add(48 * time.Hour).Truncate(time.Second)
		scheduled := b.publishEvent(surehook.Event{Type: "scheduled", DeliverAt: at}).ID

		corrected := time.Now()
		correct()
		b.until("the retry is moved back", func() bool { return time.Until(b.deliveries(retry)[0].NextAttemptAt) < 2*delay })
		if d := b.deliveries(retry)[0]; d.Attempts != 1 || d.NextAttemptAt.Before(corrected.Add(delay-time.Second)) {
			t.Errorf("the retry lost its delay: %+v", d)
		}
		if d := b.deliveries(scheduled)[0]; !d.NextAttemptAt.Equal(at) {
			t.Errorf("the scheduled event is due at %s, want %s", d.NextAttemptAt, at)
		}
	})
}

func TestInboxAndOutboxEventsAppearAfterTheClockIsCorrected(t *testing.T) {
	t.Parallel()
	eachCorrection(t, func(t *testing.T, b *bed, correct func()) {
		inbox := b.inbox()
		b.refuseBad()
		b.enqueue(surehook.Event{ID: "bad", Type: "a", Data: []byte(`1`)})
		b.until("the event is postponed", func() bool {
			rows, err := b.store.ReadOutbox(t.Context(), 1)
			return err == nil && len(rows) == 0
		})
		b.alter(`DROP TRIGGER refuse`, `DROP TRIGGER refuse ON surehook.events`)
		b.publishEvent(surehook.Event{ID: "plain", Type: "a"})

		correct()
		b.until("both events can be pulled", func() bool { return len(b.pull(inbox, engine.PullRequest{}).Items) == 2 })
	})
}

func TestEveryKindOfDueTimeIsClamped(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn, func(o *engine.Options) { o.APIOnly = true })
		const deliveries = 1100 // more than two pages
		ctx := t.Context()
		ep := b.retrying(receivertest.New(t, nil), "a", time.Hour)
		b.leap(wrongBy)
		b.restart()
		_, err := b.Enqueue(ctx, slices.Repeat([]surehook.Event{{Type: "a", Data: []byte(`1`)}}, deliveries)...)
		b.require(err)
		claim, err := storetest.ClaimOldest(ctx, b.store, ep.Key, 1, 1)
		b.require(err)
		_, err = b.store.PlanWatch(ctx, "provider", "watch", time.Minute)
		b.require(err)
		b.require(b.store.WatchPoll(ctx, "provider", "subject", "sentinel", nil, time.Minute))

		b.leap(-wrongBy)
		b.until("the watch can be canceled", func() bool {
			cancels, err := b.store.DueCancels(ctx, 1)
			return err == nil && len(cancels) == 1
		})
		b.until("the poll is due", func() bool {
			polls, _, err := b.store.ClaimPolls(ctx, "provider", nil, time.Minute, 1)
			return err == nil && len(polls) == 1
		})
		b.until("the unclaimed deliveries are due", func() bool {
			n, err := b.store.PendingCount(ctx)
			return err == nil && n.Due >= deliveries-1
		})
		_, err = b.store.Record(ctx, storage.RecordRequest{Outcomes: []storage.Outcome{{Delivery: claim.Rows[0].Delivery, Decision: surehook.DecisionRelease}}})
		b.require(err)
		if n, err := b.store.PendingCount(ctx); err != nil || n.Due != deliveries {
			t.Errorf("%+v, want %d due: %v", n, deliveries, err)
		}
	})
}

func TestAStepBackDoesNotProlongARetryAfterHoldOrAnOpenBreaker(t *testing.T) {
	t.Parallel()
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		busy := receivertest.New(t, always(receivertest.Answer{Status: 429, Header: []string{"Retry-After: 1"}}))
		b.retrying(busy, "busy", time.Second)
		down := receivertest.New(t, always(receivertest.Answer{Status: 500}))
		broken := b.retrying(down, "down", 10*time.Millisecond)
		for range 12 {
			b.publish("down", "1")
		}
		b.until("the breaker is open", func() bool {
			lane, _ := b.LaneStats(broken.Key)
			return lane.Breaker != "closed"
		})
		b.awaitRetry(b.publish("busy", "1").ID)

		b.leap(-time.Hour)
		busy.Use(nil)
		down.Use(nil)
		b.idle()
	})
}

func TestTheDatabaseDecidesWhatIsDue(t *testing.T) {
	t.Parallel()
	for _, skew := range []time.Duration{2 * time.Minute, -2 * time.Minute, wrongBy, -wrongBy} {
		t.Run(skew.String(), func(t *testing.T) {
			t.Parallel()
			dsn := enginetest.Database(t)
			b := prepare(t, func(o *engine.Options) { o.Now = func() time.Time { return time.Now().Add(skew) } })
			b.dsn = dsn
			b.open()
			r := receivertest.New(t, fails(1, 500))
			b.retrying(r, "a", 100*time.Millisecond)
			inbox := b.inbox(func(w *engine.Webhook) { w.EventTypes = []string{"pulled"} })

			at := time.Now().Add(100 * time.Second).Truncate(time.Second)
			later := b.publishEvent(surehook.Event{Type: "a", DeliverAt: at}).ID
			soon := b.publishEvent(surehook.Event{Type: "a", DeliverAt: time.Now().Add(300 * time.Millisecond)}).ID
			b.publishEvent(surehook.Event{Type: "pulled", DeliverAt: time.Now().Add(300 * time.Millisecond)})

			if got := ids(r.Wait(t, 2)); !slices.Equal(got, []string{soon, soon}) {
				t.Errorf("sent %q, want an attempt and a retry of %s", got, soon)
			}
			if page := b.pull(inbox, engine.PullRequest{Wait: engine.MaxPullWait}); len(page.Items) != 1 {
				t.Errorf("pulled %d events", len(page.Items))
			}
			if d := b.deliveries(later)[0]; !d.NextAttemptAt.Equal(at) || b.WaitingReason(&d) != "scheduled" {
				t.Errorf("%+v waits for %q, want it scheduled for %s", d, b.WaitingReason(&d), at)
			}
		})
	}
}
