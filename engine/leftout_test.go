package engine_test

import (
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestRecoveryReportsWhatAChangedSubscriptionLeavesOut(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		r := newRecovery(startOn(t, dsn))
		since := r.now().Add(-time.Minute)
		r.respond(400)
		r.emit(surehook.Event{Type: "a.b"})
		r.idle()
		r.respond(200)
		r.patch(engine.Patch{Enabled: new(false)})
		r.emit(surehook.Event{Type: "a.b"})
		r.emit(surehook.Event{Type: "c.d"}) // not subscribed yet
		r.patch(engine.Patch{Enabled: new(true), EventTypes: &[]string{"c.d"}})

		both := surehook.LeftOut{Unsubscribed: 2}
		if got := r.count(10); got != (engine.Undelivered{Failed: count.Exact(1), Skipped: count.Exact(1), LeftOut: both}) {
			t.Errorf("count = %+v", got)
		}
		if got, err := r.Skipped(t.Context(), r.ep.ID); err != nil || got.Events != 1 || got.Failed != 1 || got.LeftOut != both {
			t.Errorf("the outage's report = %+v, %v", got, err)
		}
		if got, err := r.Replay(t.Context(), r.ep.ID, engine.ReplayRequest{Since: since, Status: "dead"}, engine.Actor{}); err != nil || got.LeftOut.Unsubscribed != 1 {
			t.Errorf("the replay of failed deliveries = %+v, %v", got, err)
		}
		if p, leftOut := r.sendWith(engine.SendUndeliveredRequest{}); p.Sent != 0 || leftOut != both {
			t.Errorf("the recovery = %+v, and left out %+v", p, leftOut)
		}
		r.patch(engine.Patch{EventTypes: &[]string{"a.b", "c.d"}})
		if p, leftOut := r.sendWith(engine.SendUndeliveredRequest{}); p.Sent != 2 || leftOut.Total() != 0 {
			t.Errorf("with the subscription restored, the recovery = %+v, and left out %+v", p, leftOut)
		}
	})
}

func TestRecoveryReportsErasedFailedDeliveries(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		r := newRecovery(startOn(t, dsn))
		r.respond(400)
		id := r.emit(surehook.Event{Type: "a.b"})
		r.idle()
		_, err := r.Erase(t.Context(), engine.EraseRequest{IDs: []string{id}}, engine.Actor{})
		r.check(err)
		erased := surehook.LeftOut{Unavailable: 1}
		if got := r.count(10); got != (engine.Undelivered{Failed: count.Exact(1), LeftOut: erased}) || got.Sendable().Any() {
			t.Errorf("count = %+v", got)
		}
		if _, leftOut := r.sendWith(engine.SendUndeliveredRequest{}); leftOut != erased {
			t.Errorf("the recovery left out %+v", leftOut)
		}
	})
}

func TestRecoveryOfATimeRangeKeepsTheRestUndelivered(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		r := newRecovery(startOn(t, dsn))
		r.patch(engine.Patch{Enabled: new(false)})
		now := r.now()
		for hours := range 3 {
			r.emit(surehook.Event{Type: "a.b", OccurredAt: now.Add(time.Duration(hours-3) * time.Hour)})
		}
		r.patch(engine.Patch{Enabled: new(true)})
		if p, _ := r.sendWith(engine.SendUndeliveredRequest{Since: now.Add(-150 * time.Minute), Until: now.Add(-90 * time.Minute)}); p.Sent != 1 {
			t.Errorf("the range's recovery = %+v", p)
		}
		if got := r.count(10); got != (engine.Undelivered{Skipped: count.Exact(2)}) {
			t.Errorf("count = %+v", got)
		}
		r.patch(engine.Patch{Paused: new(true)})
		job, err := r.SendUndelivered(t.Context(), r.ep.ID, engine.SendUndeliveredRequest{Until: now}, engine.Actor{})
		r.check(err)
		r.until("the job", func() bool {
			job, err = r.store.GetReplay(t.Context(), job.ID)
			r.check(err)
			return job.State == surehook.ReplayDone
		})
		if ep := r.endpoint(r.ep.ID); job.Queued != 2 || !ep.Limits.Paused {
			t.Errorf("at a paused endpoint, the job queued %d and left the pause: %t", job.Queued, ep.Limits.Paused)
		}
	})
}
