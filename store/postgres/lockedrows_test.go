package postgres

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

// queueThree stores three events of one tenant and owner for an endpoint, and returns their keys.
func queueThree(t *testing.T, s *Store, ep *surehook.Endpoint) (events []int64) {
	t.Helper()
	for i := range 3 {
		e := &surehook.Event{ID: fmt.Sprint("evt_", i), Type: "a", Tenant: "acme", Owner: "shop", Data: []byte("1")}
		out, err := s.Append(t.Context(), storage.AppendRequest{Version: 1, Items: []storage.Append{{Event: e, Targets: []storage.Target{{EndpointKey: ep.Key, Ordered: ep.Ordered}}}}})
		must(t, err)
		must(t, out[0].Err)
		events = append(events, out[0].EventKey)
	}
	return events
}

// lockDeliveries locks an event's pending rows in a transaction of its own.
func lockDeliveries(t *testing.T, dsn string, event int64) (pid uint32, unlock func()) {
	t.Helper()
	conn := connect(t, dsn)
	tx, err := conn.Begin(t.Context())
	must(t, err)
	_, err = tx.Exec(t.Context(), `SELECT FROM surehook.pending WHERE event_key = $1 FOR UPDATE`, event)
	must(t, err)
	return conn.PgConn().PID(), func() { must(t, tx.Rollback(t.Context())) }
}

// An inbox locks its rows while it numbers them.
func TestDeletionReturnsToALockedDelivery(t *testing.T) {
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	events := queueThree(t, s, inboxed(t, s))
	deletion := s

	_, unlock := lockDeliveries(t, dsn, events[1])
	first, err := deletion.DeleteEvents(t.Context(), storage.Erasure{Tenant: "acme"}, nil)
	must(t, err)
	if first.Next == 0 {
		t.Fatalf("the deletion ended without the locked delivery: %+v", first)
	}
	unlock()
	second, err := deletion.DeleteEvents(t.Context(), storage.Erasure{Tenant: "acme", After: first.Next}, nil)
	must(t, err)
	if second.Next != 0 || first.Events+second.Events != 3 || first.Deliveries+second.Deliveries != 3 {
		t.Errorf("the steps returned %+v and %+v", first, second)
	}
	if n := countOf(t, connect(t, dsn), `surehook.events`); n != 0 {
		t.Errorf("%d events are left", n)
	}
}

func TestSequenceContinuesAfterItsNextDeliveryWasLocked(t *testing.T) {
	for name, lockParked := range map[string]func(ctx context.Context, s *Store, endpoint int64, events []int64) error{
		"by a replay": func(ctx context.Context, s *Store, endpoint int64, events []int64) error {
			job := &surehook.Replay{ID: "rpl_1", EndpointKey: endpoint, Status: storage.ReplayUndelivered, State: surehook.ReplayRunning}
			if err := s.CreateReplay(ctx, job, nil); err != nil {
				return err
			}
			_, err := s.AdvanceReplay(ctx, storetest.FirstStep(s, job.ID, events[len(events)-1], events...))
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			dsn := migrated(t)
			s := reopenable(t, dsn, Options{})()
			ep := &surehook.Endpoint{ID: "whk_1", Enabled: true, Ordered: true}
			must(t, s.CreateEndpoint(t.Context(), ep, 0, nil))
			events := queueThree(t, s, ep)
			first, err := storetest.ClaimOldest(t.Context(), s, ep.Key, 10, 1<<20) // parks the other two
			must(t, err)

			// The transaction locks the second delivery, and waits for the third.
			pid, unlock := lockDeliveries(t, dsn, events[2])
			done := inBackground(func() error { return lockParked(t.Context(), s, ep.Key, events[1:]) })
			conn := connect(t, dsn)
			testkit.WaitFor(t, time.Minute, "the transaction waits", func() bool {
				return countOf(t, conn, fmt.Sprintf(`pg_stat_activity WHERE %d = ANY(pg_blocking_pids(pid))`, pid)) > 0
			})
			success := &surehook.Attempt{ID: newAttemptID(millis(time.Now())), EventKey: events[0], EndpointKey: ep.Key, Number: 1,
				Status: surehook.AttemptSucceeded, CreatedAt: time.Now()}
			_, err = s.Record(t.Context(), storage.RecordRequest{Outcomes: []storage.Outcome{{Delivery: first.Rows[0].Delivery, Decision: surehook.DecisionComplete, Attempt: success}}})
			must(t, err)
			unlock()
			must(t, <-done)

			next, err := storetest.ClaimOldest(t.Context(), s, ep.Key, 10, 1<<20)
			must(t, err)
			if len(next.Rows) != 1 || next.Rows[0].Event.Key != events[1] {
				t.Errorf("claimed %+v, want only the second event", next.Rows)
			}
		})
	}
}
