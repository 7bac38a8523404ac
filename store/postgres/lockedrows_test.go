package postgres

import (
	"fmt"
	"testing"

	"github.com/surehook/surehook"
)

// queueThree stores three events of one tenant and owner for an endpoint, and returns their keys.
func queueThree(t *testing.T, s *Store, ep *surehook.Endpoint) (events []int64) {
	t.Helper()
	for i := range 3 {
		e := &surehook.Event{ID: fmt.Sprint("evt_", i), Type: "a", Tenant: "acme", Owner: "shop", Data: []byte("1")}
		out, err := s.Append(t.Context(), 1, []surehook.Append{{Event: e, Targets: []surehook.Target{{EndpointKey: ep.Key, Ordered: ep.Ordered}}}})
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
	deletion := s.capabilities().Capabilities.Deletion

	_, unlock := lockDeliveries(t, dsn, events[1])
	first, err := deletion.DeleteEvents(t.Context(), surehook.Erasure{Tenant: "acme"}, nil)
	must(t, err)
	if first.Next == 0 {
		t.Fatalf("the deletion ended without the locked delivery: %+v", first)
	}
	unlock()
	second, err := deletion.DeleteEvents(t.Context(), surehook.Erasure{Tenant: "acme", After: first.Next}, nil)
	must(t, err)
	if second.Next != 0 || first.Events+second.Events != 3 || first.Deliveries+second.Deliveries != 3 {
		t.Errorf("the steps returned %+v and %+v", first, second)
	}
	if n := countOf(t, connect(t, dsn), `surehook.events`); n != 0 {
		t.Errorf("%d events are left", n)
	}
}
