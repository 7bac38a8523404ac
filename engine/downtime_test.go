package engine_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/system/clock"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func keep30Days(o *engine.Options) { o.Retain = 30 * day }

// downtime stops the engine for a while.
func (b *bed) downtime(d time.Duration) {
	b.t.Helper()
	b.seesDowntime = true
	b.close()
	b.leap(d)
	b.open()
}

// prune runs each job of retention once.
func (b *bed) prune() {
	b.t.Helper()
	b.runJobs("clock checkpoint", "retention", "tenant retention")
}

func (b *bed) requireDeleted(events ...string) {
	b.t.Helper()
	for _, id := range events {
		if b.there(id) {
			b.t.Fatalf("the event %s is still there, want it deleted\n%s", id, b.logs)
		}
	}
}

func (b *bed) requireExpired(ep *surehook.Endpoint, want int64) {
	b.t.Helper()
	if got := b.endpoint(ep.ID).Health.ExpiredDeliveries; got != want {
		b.t.Fatalf("the endpoint counts %d expired deliveries, want %d\n%s", got, want, b.logs)
	}
}

// pruneUntil wakes retention until a condition holds. Unlike prune, it does not wait for the jobs.
func (b *bed) pruneUntil(what string, ok func() bool) {
	b.t.Helper()
	b.until(what, func() bool {
		b.WakeRetention()
		return ok()
	})
}

func (b *bed) publishFor(tenant, eventType string) string {
	b.t.Helper()
	receipt, err := b.Publish(b.t.Context(), surehook.Event{Type: eventType, Tenant: tenant, Owner: "shop", Data: []byte(`1`)})
	if err != nil {
		b.t.Fatal(err)
	}
	return receipt.ID
}

func onlyType(eventType string) func(*engine.Webhook) {
	return func(w *engine.Webhook) { w.EventTypes = []string{eventType} }
}

func TestBacklogIsDeliveredBeforeRetentionAndExpiryIsCounted(t *testing.T) {
	for _, tenant := range []string{"usual", "own-period"} {
		t.Run(tenant, func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				b := startOn(t, dsn, keep30Days, func(o *engine.Options) { o.APIOnly = true })
				testBacklogBeforeRetention(t, b, tenant)
			})
		})
	}
}

func testBacklogBeforeRetention(t *testing.T, b *bed, tenant string) {
	if err := b.PutTenant(t.Context(), &surehook.Tenant{ID: "own-period", EventsDays: 7}, "tenant.put", engine.Actor{}); err != nil {
		t.Fatal(err)
	}
	const backlog = 20
	r := receivertest.New(t, nil)
	slow, _ := b.hook(r, onlyType("slow"), func(w *engine.Webhook) { w.Ordered = true })
	paused, _ := b.hook(r, onlyType("unsent"), func(w *engine.Webhook) { w.Limits.Paused = true })
	inbox, _, err := b.CreateWebhook(t.Context(), engine.Webhook{Platform: true, Pull: true, EventTypes: []string{"unsent"}}, engine.Actor{})
	if err != nil {
		t.Fatal(err)
	}
	var last string
	for range backlog {
		last = b.publishFor(tenant, "slow")
	}
	unsent := b.publishFor(tenant, "unsent")

	// The time without a delivering node counts as downtime.
	b.runJobs("clock checkpoint")
	b.leap(40 * day)
	b.opt.APIOnly = false
	b.downtime(0)
	b.prune()
	r.Wait(t, backlog)
	enginetest.WaitRecorded(t, b.Engine)
	b.requireKept(unsent)

	b.leap(32 * day / clock.CatchUp)
	b.prune()
	b.requireDeleted(last, unsent)
	b.requireExpired(slow, 0)
	b.requireExpired(paused, 1)
	if want := `expired" webhook_id=` + inbox.ID; !strings.Contains(b.logs.String(), want) {
		t.Errorf("the log should contain %s:\n%s", want, b.logs)
	}
	if n := engineparts.Of(b.Engine).Background.Expired(); n != 2 {
		t.Errorf("the metric counts %d expired deliveries, want 2", n)
	}
	if got := b.endpoint(inbox.ID).Health; got.ExpiredDeliveries != 1 || got.LastExpiredAt.IsZero() {
		t.Errorf("the inbox's health is %+v", got)
	}
	b.until("the deleted event to leave the endpoint's deliveries", func() bool {
		listed, err := b.store.ListDeliveries(t.Context(), surehook.DeliveryFilter{Endpoint: paused.Key}, surehook.Page{Limit: 10})
		return err == nil && len(listed) == 0
	})
}

func TestBacklogGetsItsRetriesAfterDowntime(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn, keep30Days)
		r := receivertest.New(t, always(receivertest.Answer{Status: 500}))
		b.hook(r, onlyType("retried"), func(w *engine.Webhook) { w.Limits.Waits = []time.Duration{time.Hour, 20 * time.Hour} })
		paused, _ := b.hook(r, onlyType("unsent"), func(w *engine.Webhook) { w.Limits.Paused = true })
		retried := b.publishFor("", "retried")
		b.publishFor("", "unsent")
		r.Wait(t, 1)
		enginetest.WaitRecorded(t, b.Engine)

		b.downtime(40 * day)
		r.Wait(t, 2)
		enginetest.WaitRecorded(t, b.Engine)
		b.leap(2 * clock.Settle)
		b.prune()
		b.requireExpired(paused, 0)
		if got := b.deliveries(retried); len(got) != 1 || got[0].Status != surehook.Pending {
			t.Errorf("the delivery with a retry left is %+v", got)
		}
	})
}

func TestDeliveryPastItsProfilesMaximumAgeCountsAsExpired(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn, func(o *engine.Options) { o.APIOnly = true })
		ep := b.sentinel(receivertest.New(t, passing(status(200))))
		b.see("old")
		b.leap(8 * day)
		b.opt.APIOnly = false
		b.restart()
		b.until("the metric", func() bool { return engineparts.Of(b.Engine).Background.Expired() == 1 })
		if n := b.endpoint(ep.ID).Health.ExpiredDeliveries; n != 1 {
			t.Errorf("the endpoint counts %d expired deliveries", n)
		}
	})
}

func TestReplayKeepsItsWindowWhenOnlyTheDatabasesClockStepsAhead(t *testing.T) {
	dsn := enginetest.Database(t)
	b := prepare(t)
	b.dsn = dsn
	b.open()
	r := newRecovery(b)
	want := r.skipAcross([4]time.Duration{})
	ahead := (45 * day).Milliseconds()
	b.sql(fmt.Sprintf(`UPDATE surehook.nodes SET expires_at = expires_at + %[1]d; UPDATE surehook.test_clock SET ahead = %[1]d`, ahead))
	r.finish(r.SendUndelivered(t.Context(), r.ep.ID, engine.SendUndeliveredRequest{}, engine.Actor{}))
	r.requireArrived(want)
}

func TestDowntimeDoesNotEndASession(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		open := func() error {
			_, err := b.OpenSession(t.Context(), engine.SessionScope{}, "agent", false, engine.Actor{})
			return err
		}
		if err := open(); err != nil {
			t.Fatal(err)
		}
		b.downtime(3 * day)
		b.leap(59 * time.Minute)
		if err := open(); err != nil {
			t.Fatalf("the agent lost its session: %v", err)
		}
		b.leap(61 * time.Minute)
		if err := open(); surehook.CodeOf(err) != surehook.NotAlive {
			t.Errorf("a session that was really idle gave %v", err)
		}
	})
}

// steppingBed is on SQLite, and step moves only its wall clock.
func steppingBed(t *testing.T, change ...func(*engine.Options)) (b *bed, step func(time.Duration)) {
	var stepped time.Duration // guarded by b.mu, so that the monotonic clock never shows a step
	b = prepare(t, change...)
	b.seesDowntime = true
	b.opt.SetMonotonic(func() time.Time {
		b.mu.Lock()
		defer b.mu.Unlock()
		return time.Now().Add(b.clock - stepped)
	})
	return b, func(d time.Duration) {
		b.mu.Lock()
		b.clock += d
		stepped += d
		b.mu.Unlock()
		engineparts.Of(b.Engine).Background.Clock.Read()
	}
}

// openWithCheckpoint opens a new store, and waits until it has a trusted time.
func (b *bed) openWithCheckpoint() {
	b.t.Helper()
	b.open()
	b.runJobs("clock checkpoint")
	_, err := b.store.Setting(b.t.Context(), "clock_checkpoint")
	b.require(err)
}

func TestEventsAcceptedByAWrongClockKeepTheirRealRetention(t *testing.T) {
	for _, wrong := range []time.Duration{400 * day, 10 * day, -400 * day} {
		t.Run(wrong.String(), func(t *testing.T) {
			b, step := steppingBed(t, keep30Days)
			b.openWithCheckpoint()
			step(wrong)
			misdated := b.publish("a", `1`).ID
			step(-wrong)
			next := b.publish("a", `2`).ID

			b.leap(clock.Settle)
			b.prune()
			ev, err := b.store.Event(t.Context(), nil, misdated)
			b.require(err)
			if b.now().Sub(ev.CreatedAt).Abs() >= time.Hour {
				t.Fatalf("the event's time is %s, want it corrected to about %s", ev.CreatedAt, b.now())
			}
			b.leap(30 * day)
			b.prune()
			b.requireDeleted(misdated, next)
		})
	}
}

func TestReplayStartedWhileTheClockIsAheadQueuesEveryEvent(t *testing.T) {
	b, step := steppingBed(t, keep30Days)
	b.openWithCheckpoint()
	r := receivertest.New(t, nil)
	ep, _ := b.hook(r)
	if _, err := b.UpdateWebhook(t.Context(), ep.ID, engine.Patch{Enabled: new(false)}, engine.Actor{}); err != nil {
		t.Fatal(err)
	}
	skipped := b.publishFor("", "a")
	b.until("a trusted reading", func() bool { return engineparts.Of(b.Engine).Background.Clock.Read().Trusted() })
	step(400 * day)
	if _, err := b.SendUndelivered(t.Context(), ep.ID, engine.SendUndeliveredRequest{Enable: true}, engine.Actor{}); err != nil {
		t.Fatal(err)
	}
	if got := r.Wait(t, 1)[0].ID(); got != skipped {
		t.Errorf("got %s", got)
	}
}

func TestRangeReplayFindsEventsAroundThoseWithWrongTimes(t *testing.T) {
	for _, wrong := range []time.Duration{400 * day, -5 * time.Hour} {
		t.Run(wrong.String(), func(t *testing.T) {
			b, step := steppingBed(t, keep30Days)
			b.open()
			since := b.now().Add(-time.Minute)
			want := []string{b.publishFor("", "a.b")}
			step(wrong)
			for range 100 { // enough to mislead a bisection
				b.publishFor("", "not.subscribed")
			}
			step(-wrong)
			want = append(want, b.publishFor("", "a.b"))

			r := newRecovery(b)
			request := engine.ReplayRequest{Since: since, AcceptedSince: since, Until: b.now().Add(time.Minute)}
			r.finish(r.StartReplay(t.Context(), r.ep.ID, request, engine.Actor{}))
			r.requireArrived(want)
		})
	}
}

func TestRangeReplayAfterAStepBackFindsEventsBeforeTheLastCheckpoint(t *testing.T) {
	b, step := steppingBed(t, keep30Days)
	b.openWithCheckpoint()
	since := b.now().Add(-time.Minute)
	want := []string{b.publishFor("", "a.b"), b.publishFor("", "a.b")}
	b.leap(6 * time.Minute)
	b.runJobs("clock checkpoint")
	if text, err := b.store.Setting(t.Context(), "clock_checkpoint"); err != nil || strings.Contains(string(text), `"event":0`) {
		t.Fatalf("the checkpoint is %s, %v; want one after the events", text, err)
	}
	step(-5 * time.Hour)
	b.publishFor("", "not.subscribed")
	step(5 * time.Hour)
	want = append(want, b.publishFor("", "a.b"))

	r := newRecovery(b)
	request := engine.ReplayRequest{Since: since, AcceptedSince: since, Until: b.now().Add(time.Minute)}
	r.finish(r.StartReplay(t.Context(), r.ep.ID, request, engine.Actor{}))
	r.requireArrived(want)
}
