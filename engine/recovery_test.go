package engine_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func (r recovery) emitMany(n int) (ids []string) {
	for range n {
		ids = append(ids, r.emit(surehook.Event{Type: "a.b"}))
	}
	return ids
}

// requireArrived waits for the queue to drain, and expects exactly these events to have arrived.
func (r recovery) requireArrived(want []string) {
	r.t.Helper()
	r.idle()
	var got []string
	for _, request := range r.receiver.Requests() {
		got = append(got, request.ID())
	}
	slices.Sort(got)
	if got = slices.Compact(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		r.t.Errorf("%d events arrived, want %d", len(got), len(want))
	}
}

// awaitEnd returns a job once it has ended.
func awaitEnd(t testing.TB, store storage.Store, id string) (job *surehook.Replay) {
	t.Helper()
	testkit.WaitFor(t, time.Minute, "the job to end", func() bool {
		var err error
		job, err = store.GetReplay(t.Context(), id)
		return err == nil && job.State != surehook.ReplayRunning
	})
	return job
}

func (r recovery) finish(job *surehook.Replay, err error) *surehook.Replay {
	r.t.Helper()
	r.check(err)
	if job = awaitEnd(r.t, r.store, job.ID); job.State != surehook.ReplayDone {
		r.t.Fatalf("the job is %s: %s", job.State, job.Error)
	}
	return job
}

func TestSendUndeliveredIncludesEventsSkippedWhileItStarts(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		store := enginetest.Open(t, dsn)
		nodes := []*engine.Engine{member(t, store)}
		if dsn != "" {
			nodes = append(nodes, member(t, enginetest.Open(t, dsn)))
		}
		receiver := receivertest.New(t, nil)
		ep, _, err := nodes[0].CreateWebhook(t.Context(), engine.Webhook{Platform: true, URL: receiver.URL}, engine.Actor{})
		if err != nil {
			t.Fatal(err)
		}
		var accepted sync.Map
		for round := range testkit.Size(5, 20) {
			if _, err := nodes[0].UpdateWebhook(t.Context(), ep.ID, engine.Patch{Enabled: new(false)}, engine.Actor{}); err != nil {
				t.Fatal(err)
			}
			stop := keepPublishing(t, nodes, &accepted)
			job, err := nodes[round%len(nodes)].SendUndelivered(t.Context(), ep.ID, engine.SendUndeliveredRequest{Enable: true}, engine.Actor{})
			stop()
			if err != nil {
				t.Fatal(err)
			}
			if job = awaitEnd(t, store, job.ID); job.State != surehook.ReplayDone {
				t.Fatalf("the job is %s: %s", job.State, job.Error)
			}
			testkit.WaitFor(t, time.Minute, "an empty queue", func() bool {
				n, err := store.PendingCount(t.Context())
				return err == nil && n == storage.PendingCount{}
			})
			for _, request := range receiver.Requests() {
				accepted.Delete(request.ID())
			}
			for id := range accepted.Range {
				t.Fatalf("round %d: event %s has not arrived", round, id)
			}
		}
	})
}

// keepPublishing starts eight publishers, and returns once each has published an event.
func keepPublishing(t *testing.T, nodes []*engine.Engine, accepted *sync.Map) (stop func()) {
	var stopped atomic.Bool
	var started, publishers sync.WaitGroup
	for i := range 8 {
		started.Add(1)
		publishers.Go(func() {
			begun := sync.OnceFunc(started.Done)
			defer begun()
			for !stopped.Load() {
				receipt, err := nodes[i%len(nodes)].Publish(t.Context(), surehook.Event{Type: "a", Data: []byte("1")})
				if err != nil {
					t.Error(err)
					return
				}
				accepted.Store(receipt.ID, true)
				begun()
			}
		})
	}
	started.Wait()
	return func() {
		stopped.Store(true)
		publishers.Wait()
	}
}

// clockSteps are the steps before disabling, between three groups of skipped events, and after enabling.
var clockSteps = map[string][4]time.Duration{
	"back while disabled":       {0, -time.Hour, 0, 0},
	"back and forward again":    {0, -5 * time.Hour, 5 * time.Hour, 0},
	"forward and back again":    {0, 5 * time.Hour, -5 * time.Hour, 0},
	"ahead at the start":        {5 * time.Hour, -5 * time.Hour, 0, 0},
	"back after it was enabled": {0, 0, 0, -5 * time.Hour},
}

// skipAcross has an endpoint skip nine events while the clock steps, and returns all that it must receive.
func (r recovery) skipAcross(steps [4]time.Duration) (want []string) {
	r.leap(steps[0])
	r.patch(engine.Patch{Enabled: new(false)})
	for _, step := range []time.Duration{0, steps[1], steps[2]} {
		r.leap(step)
		want = append(want, r.emitMany(3)...)
	}
	r.patch(engine.Patch{Enabled: new(true)})
	r.leap(steps[3])
	for range 20 { // enough to mislead a search by time
		r.emit(surehook.Event{Type: "not.subscribed"})
	}
	return want
}

func TestSkippedEventsAreFoundAfterClockSteps(t *testing.T) {
	for name, steps := range clockSteps {
		t.Run(name, func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				b := startOn(t, dsn)
				r := newRecovery(b)
				want := r.skipAcross(steps)
				if got := r.count(100); got != (engine.Undelivered{Skipped: count.Exact(len(want))}) {
					t.Errorf("count = %+v", got)
				}
				r.finish(r.SendUndelivered(t.Context(), r.ep.ID, engine.SendUndeliveredRequest{}, engine.Actor{}))
				r.requireArrived(want)

				// The first job must not hide a later period, whose keys can be lower.
				r.leap(-10 * time.Hour)
				r.patch(engine.Patch{Enabled: new(false)})
				want = append(want, r.emitMany(2)...)
				r.finish(r.SendUndelivered(t.Context(), r.ep.ID, engine.SendUndeliveredRequest{Enable: true}, engine.Actor{}))
				r.requireArrived(want)
			})
		})
	}
}

func TestOfferedReplayDeliversSkippedEventsAfterClockSteps(t *testing.T) {
	for name, steps := range clockSteps {
		t.Run(name, func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				b := startOn(t, dsn)
				r := newRecovery(b)
				want := r.skipAcross(steps)
				skipped, err := r.Skipped(t.Context(), r.ep.ID)
				r.check(err)
				if skipped.Events != len(want) {
					t.Errorf("skipped = %+v", skipped)
				}
				request := engine.ReplayRequest{Status: "missed", Since: skipped.Since, AcceptedSince: skipped.Since}
				r.finish(r.StartReplay(t.Context(), r.ep.ID, request, engine.Actor{}))
				r.requireArrived(want)
			})
		})
	}
}

func TestJobWhileTheClockIsAheadDoesNotHideSkippedEvents(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		const year = 365 * 24 * time.Hour
		r := newRecovery(b)
		want := r.skipAcross([4]time.Duration{0, 0, 0, year})
		r.finish(r.SendUndelivered(t.Context(), r.ep.ID, engine.SendUndeliveredRequest{}, engine.Actor{}))
		r.leap(-year)
		r.finish(r.SendUndelivered(t.Context(), r.ep.ID, engine.SendUndeliveredRequest{}, engine.Actor{}))
		r.requireArrived(want)
	})
}

func TestDisabledPeriodExcludesItsNeighbors(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := newRecovery(b)
		r.emit(surehook.Event{Type: "other"})
		r.leap(time.Second) // PostgreSQL cannot order the keys of one millisecond
		r.patch(engine.Patch{Enabled: new(false)})
		want := r.emitMany(1)
		r.patch(engine.Patch{Enabled: new(true)})
		r.leap(time.Second)
		r.emit(surehook.Event{Type: "other"})
		r.patch(engine.Patch{EventTypes: &[]string{"*"}})
		r.send()
		r.requireArrived(want)
	})
}

// jobKinds start each kind of background job for the tenant acme, without an end.
var jobKinds = map[string]func(context.Context, *engine.Engine, *surehook.Endpoint, time.Time) (*surehook.Replay, error){
	"range": func(ctx context.Context, e *engine.Engine, ep *surehook.Endpoint, since time.Time) (*surehook.Replay, error) {
		return e.StartReplay(ctx, ep.ID, engine.ReplayRequest{Since: since}, engine.Actor{})
	},
	"undelivered": func(ctx context.Context, e *engine.Engine, ep *surehook.Endpoint, _ time.Time) (*surehook.Replay, error) {
		return e.SendUndelivered(ctx, ep.ID, engine.SendUndeliveredRequest{}, engine.Actor{})
	},
	"task": func(ctx context.Context, e *engine.Engine, ep *surehook.Endpoint, since time.Time) (*surehook.Replay, error) {
		task := surehook.Replay{EndpointKey: ep.Key, EndpointID: ep.ID, Since: since, Status: surehook.TaskReplayMissing, Task: &surehook.MessageFilter{Tenant: "acme"}}
		return e.StartTask(ctx, task, engine.Actor{})
	},
	"purge": func(ctx context.Context, e *engine.Engine, _ *surehook.Endpoint, _ time.Time) (*surehook.Replay, error) {
		return e.StartTask(ctx, surehook.Replay{Status: surehook.TaskPurge, Task: &surehook.MessageFilter{Tenant: "acme"}}, engine.Actor{})
	},
}

// skipForTenant returns a paused endpoint of the tenant acme that has skipped n events.
func skipForTenant(t *testing.T, e *engine.Engine, n int) *surehook.Endpoint {
	t.Helper()
	hook := engine.Webhook{URL: receivertest.New(t, nil).URL, Tenant: "acme", Disabled: true, Limits: surehook.Limits{Paused: true}}
	ep, _, err := e.CreateWebhook(t.Context(), enginetest.Scoped(hook), engine.Actor{})
	if err != nil {
		t.Fatal(err)
	}
	events := slices.Repeat([]surehook.Event{{Type: "a", Tenant: "acme", Data: []byte("1")}}, n)
	if _, err := e.Enqueue(t.Context(), events...); err != nil {
		t.Fatal(err)
	}
	if _, err := e.UpdateWebhook(t.Context(), ep.ID, engine.Patch{Enabled: new(true)}, engine.Actor{}); err != nil {
		t.Fatal(err)
	}
	return ep
}

// requireHandled expects a job to end as done, having queued or erased n events.
func requireHandled(t *testing.T, store storage.Store, id string, n int) {
	t.Helper()
	job := awaitEnd(t, store, id)
	var handled int
	testkit.WaitFor(t, time.Minute, "the store to respond", func() bool { // a pooled connection may lead to a former primary
		var err error
		handled, err = countHandled(t.Context(), store, job)
		return err == nil
	})
	if job.State != surehook.ReplayDone || handled != n {
		t.Errorf("the job is %s after %d of %d events", job.State, handled, n)
	}
}

func countHandled(ctx context.Context, store storage.Store, job *surehook.Replay) (n int, _ error) {
	if job.Status != surehook.TaskPurge {
		pending, err := store.PendingCount(ctx)
		return int(pending.Held), err
	}
	for page := (surehook.Page{Limit: 1000}); ; {
		events, err := store.ListEvents(ctx, surehook.EventFilter{Tenant: "acme"}, page)
		if err != nil || len(events) == 0 {
			return n, err
		}
		page.Cursor = events[len(events)-1].Key
		n += len(slices.DeleteFunc(events, func(ev *surehook.Event) bool { return !ev.Erased }))
	}
}

func TestJobWithoutAnEndIncludesEventsFromBeforeTheClockWentBack(t *testing.T) {
	for kind, start := range jobKinds {
		t.Run(kind, func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				b := startOn(t, dsn)
				since := b.now().Add(-24 * time.Hour)
				ep := skipForTenant(t, b.Engine, 5)
				b.leap(-5 * time.Hour)
				job, err := start(t.Context(), b.Engine, ep, since)
				if err != nil {
					t.Fatal(err)
				}
				requireHandled(t, b.store, job.ID, 5)
			})
		})
	}
}

// readPeriodsFromAuditLog replaces the disabled periods with those that an upgrade from 1.0.0 finds.
func (r recovery) readPeriodsFromAuditLog() {
	backfill := func(pattern string) string {
		paths, err := filepath.Glob(pattern)
		r.check(err)
		text, err := os.ReadFile(paths[0])
		r.check(err)
		up, _, _ := strings.Cut(string(text), "-- +goose Down")
		return up[strings.LastIndex(up, "WITH changes"):]
	}
	r.rewrite(`DELETE FROM disabled_periods; `+backfill("../store/sqlite/migrations/*_disabled_periods.sql"),
		`DELETE FROM surehook.disabled_periods; `+backfill("../store/postgres/migrations/*_earlier_disabled_periods.sql"))
}

// rewrite changes the stored data with the statement for the test's store. On SQLite, it restarts the engine.
func (r recovery) rewrite(sqlite, postgres string) {
	if r.dsn != "" {
		r.sql(postgres)
		return
	}
	r.close()
	conn, err := sqlite3.Open(r.path)
	r.check(err)
	r.check(conn.Exec(sqlite))
	r.check(conn.Close())
	r.open()
}

func TestPeriodsAreReadFromAnEarlierReleasesAuditLog(t *testing.T) {
	for _, step := range []time.Duration{0, -time.Hour, time.Hour} {
		t.Run(fmt.Sprint("clock step of ", step), func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				b := startOn(t, dsn)
				r := newRecovery(b)
				r.emit(surehook.Event{Type: "other"})
				r.leap(time.Second)
				want := r.skipAcross([4]time.Duration{0, step, 0, 0})
				r.patch(engine.Patch{Enabled: new(false)})
				want = append(want, r.emitMany(2)...)
				r.readPeriodsFromAuditLog()
				if step == 0 {
					r.patch(engine.Patch{EventTypes: &[]string{"a.b", "other"}})
				}
				r.finish(r.SendUndelivered(t.Context(), r.ep.ID, engine.SendUndeliveredRequest{Enable: true}, engine.Actor{}))
				r.requireArrived(want)
			})
		})
	}
}

func TestQueuedDeliveryKeepsItsFilterAfterTheClockGoesBack(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		b := startOn(t, dsn)
		r := newRecovery(b)
		r.patch(engine.Patch{Paused: new(true), Filter: new(`event.data == 1`)})
		want := r.emitMany(1)
		r.leap(-time.Hour)
		r.patch(engine.Patch{Filter: new(`event.data == 2`)})
		r.leap(time.Hour)
		r.patch(engine.Patch{Paused: new(false)})
		r.requireArrived(want)
	})
}
