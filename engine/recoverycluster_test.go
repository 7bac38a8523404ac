package engine_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func succeed(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// A standby that has the job but not its steps is promoted just before a later step is
// stored, or just before the job is marked as done.
func TestJobResumesFromTheCursorOfAPromotedStandby(t *testing.T) {
	testkit.Slow(t)
	failures := map[string][]string{"range": {"step"}, "undelivered": {"end"}, "purge": {"step"}}
	for kind, start := range jobKinds {
		for _, failAt := range testkit.Size(failures[kind], []string{"step", "end"}) {
			t.Run(kind+" at its "+failAt, func(t *testing.T) {
				ctx := t.Context()
				primary, err := pgserver.Start(ctx, pgserver.Config{})
				succeed(t, err)
				t.Cleanup(func() { _ = primary.Close() })
				standby, err := primary.Standby(ctx, pgserver.Config{})
				succeed(t, err)
				t.Cleanup(func() { _ = standby.Close() })
				succeed(t, primary.SetSettings(ctx, map[string]string{"synchronous_standby_names": standby.Name()}))
				address := func(s *pgserver.Server) string { return fmt.Sprint("127.0.0.1:", s.Port()) }
				dsn := strings.Replace(primary.DSN("postgres"), address(primary), address(primary)+","+address(standby), 1)
				store := &interruptedStore{Store: enginetest.Postgres(t, dsn), calls: make(chan string), proceed: make(chan struct{})}
				e := member(t, store)

				const events = 1100
				job, err := start(ctx, e, skipForTenant(t, e, events), time.Now().Add(-time.Hour))
				succeed(t, err)
				<-store.calls
				succeed(t, standby.Stop(pgserver.Fast), primary.SetSettings(ctx, map[string]string{"synchronous_standby_names": ""}))
				for call := ""; call != failAt; call = <-store.calls {
					store.proceed <- struct{}{}
				}
				succeed(t, primary.Kill(), standby.Restart(ctx), standby.Promote(ctx))
				close(store.proceed)
				requireHandled(t, store, job.ID, events)
			})
		}
	}
}

// interruptedStore reports each step and end of a job, and waits until it may proceed.
type interruptedStore struct {
	storage.Store
	calls   chan string
	proceed chan struct{}
}

func (s *interruptedStore) wait(ctx context.Context, call string) {
	select {
	case s.calls <- call:
	case <-s.proceed:
		return
	case <-ctx.Done():
	}
	select {
	case <-s.proceed:
		// Reach the new primary first, so that the call is not simply retried after an error.
		for ctx.Err() == nil && s.Health(ctx) != nil {
			<-time.After(10 * time.Millisecond)
		}
	case <-ctx.Done():
	}
}

func (s *interruptedStore) AdvanceReplay(ctx context.Context, step storage.ReplayStep) (*surehook.Replay, error) {
	s.wait(ctx, "step")
	return s.Store.AdvanceReplay(ctx, step)
}

func (s *interruptedStore) EndReplay(ctx context.Context, r storage.EndReplayRequest) error {
	s.wait(ctx, "end")
	return s.Store.EndReplay(ctx, r)
}

// deafStore drops the notices of other nodes' changes.
type deafStore struct{ storage.Store }

func (deafStore) Watch(func(storage.Change)) {}

func TestReplayStartsOnANodeThatHasNotSeenTheEnabling(t *testing.T) {
	dsn := enginetest.Database(t)
	store := enginetest.Postgres(t, dsn)
	first := member(t, store)
	second := member(t, deafStore{enginetest.Postgres(t, dsn)})
	job, err := jobKinds["range"](t.Context(), second, skipForTenant(t, first, 5), time.Now().Add(-time.Hour))
	succeed(t, err)
	requireHandled(t, store, job.ID, 5)
}

// The publisher's transaction has read the configuration, and waits for the event's ID
// while the endpoint is enabled.
func TestSendUndeliveredWaitsForASkippedEventToCommit(t *testing.T) {
	ctx := t.Context()
	dsn := enginetest.Database(t)
	store := enginetest.Postgres(t, dsn)
	e := member(t, store)
	receiver := receivertest.New(t, nil)
	ep, _, err := e.CreateWebhook(ctx, engine.Webhook{Platform: true, URL: receiver.URL, Disabled: true}, engine.Actor{})
	succeed(t, err)
	blocker, err := pgx.Connect(ctx, dsn)
	succeed(t, err)
	defer func() { _ = blocker.Close(ctx) }()
	_, err = blocker.Exec(ctx, `BEGIN; INSERT INTO surehook.event_keys (id, tenant, key, hash) VALUES ('late', '', 1, '')`)
	succeed(t, err)
	published := make(chan error)
	go func() {
		_, err := e.Publish(ctx, surehook.Event{ID: "late", Type: "a", Data: []byte("1")})
		published <- err
	}()
	testkit.WaitFor(t, time.Minute, "the publisher to wait", func() (waits bool) {
		succeed(t, blocker.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY(pg_blocking_pids(pid)))`).Scan(&waits))
		return waits
	})
	job, err := e.SendUndelivered(ctx, ep.ID, engine.SendUndeliveredRequest{Enable: true}, engine.Actor{})
	succeed(t, err)
	if stored, err := store.GetReplay(ctx, job.ID); err != nil || stored.State != surehook.ReplayRunning {
		t.Errorf("the job has not waited: %+v, %v", stored, err)
	}
	_, err = blocker.Exec(ctx, `ROLLBACK`)
	succeed(t, err, <-published)
	receiver.Wait(t, 1)
}

func TestEventRoutedBeforeAnEnablingIsRoutedAgain(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		store := enginetest.Open(t, dsn)
		e := member(t, store)
		ep, _, err := e.CreateWebhook(t.Context(), engine.Webhook{Platform: true, Pull: true, Disabled: true}, engine.Actor{})
		succeed(t, err)
		_, version, err := storage.ChangedEndpoints(t.Context(), store, 0)
		succeed(t, err)
		_, err = e.UpdateWebhook(t.Context(), ep.ID, engine.Patch{Enabled: new(true)}, engine.Actor{})
		succeed(t, err)
		event := &surehook.Event{ID: "stale", Type: "a", Data: []byte("1"), OccurredAt: time.Now()}
		if _, err := store.Append(t.Context(), storage.AppendRequest{Version: version, Items: []storage.Append{{Event: event, Check: storage.CheckNone}}}); !errors.Is(err, storage.ErrConfigChanged) {
			t.Errorf("error = %v", err)
		}
	})
}

func TestJobOnANodeWhoseClockIsAheadQueuesEveryEvent(t *testing.T) {
	for kind, start := range jobKinds {
		t.Run(kind, func(t *testing.T) {
			store := enginetest.Postgres(t, enginetest.Database(t))
			nextYear := func() time.Time { return time.Now().AddDate(1, 0, 0) }
			ep := skipForTenant(t, member(t, store), 5)
			ahead := enginetest.New(t, engine.Options{Store: store, Now: nextYear})
			job, err := start(t.Context(), ahead, ep, time.Now().Add(-time.Hour))
			succeed(t, err)
			requireHandled(t, store, job.ID, 5)
		})
	}
}
