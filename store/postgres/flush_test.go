package postgres

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

func renewNow(t *testing.T, s *Store) {
	t.Helper()
	s.renewing.Lock()
	defer s.renewing.Unlock()
	if err := s.renew(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func awaitDelay(t *testing.T, s *Store, want bool) {
	t.Helper()
	testkit.WaitFor(t, time.Minute, "a change of the delay", func() bool {
		renewNow(t, s)
		return s.flusher.MayDelay() == want
	})
}

func countFlushes(s *Store) *atomic.Int32 {
	var n atomic.Int32
	s.flusher.WatchFlush(func(context.Context) { n.Add(1) })
	return &n
}

func TestEachFlushRequestWaitsForTheOtherNode(t *testing.T) {
	nodes := two(t)
	flushes := map[*Store]*atomic.Int32{nodes[0]: countFlushes(nodes[1]), nodes[1]: countFlushes(nodes[0])}
	awaitDelay(t, nodes[0], true)
	awaitDelay(t, nodes[1], true)
	results := race(nodes, func(s *Store, _ int) error {
		before := flushes[s].Load()
		err := s.flusher.FlushOthers(t.Context())
		if flushes[s].Load() == before {
			t.Error("the other node has not flushed since the request")
		}
		return err
	})
	if results["ok"] != racers {
		t.Errorf("got %v", results)
	}
}

func TestAFlushRequestGivesUpOnADeadNode(t *testing.T) {
	dsn := migrated(t)
	nodes := twoOn(t, dsn, Options{})
	awaitDelay(t, nodes[1], true)
	nodes[1].die()
	if err := nodes[0].flusher.FlushOthers(t.Context()); surehook.CodeOf(err) != surehook.Unavailable {
		t.Errorf("before the node is silent: %v", err)
	}
	exec(t, dsn, `UPDATE surehook.nodes SET silent_at = 0`)
	if err := nodes[0].flusher.FlushOthers(t.Context()); err != nil {
		t.Errorf("once the node is silent: %v", err)
	}
}

func TestANodeWithoutNotificationsDelaysOnlyAlone(t *testing.T) {
	dsn := migrated(t)
	// Notifications are per database, so this listener gets none.
	deaf := reopenable(t, dsn, Options{ListenDSN: pgserver.Database(t)})()
	if !deaf.flusher.MayDelay() {
		t.Error("the node does not delay while it is alone")
	}
	other := reopenable(t, dsn, Options{})()
	awaitDelay(t, deaf, false)
	renewNow(t, deaf)
	if err := other.flusher.FlushOthers(t.Context()); err != nil {
		t.Errorf("asking that node: %v", err)
	}
	awaitDelay(t, other, true)
	flushes := countFlushes(other)
	if err := deaf.flusher.FlushOthers(t.Context()); err != nil || flushes.Load() == 0 {
		t.Errorf("its own request caused %d flushes: %v", flushes.Load(), err)
	}
}

func TestNoResponseOutlivesAnErasureOnAnotherNode(t *testing.T) {
	nodes := two(t)
	ctx := t.Context()
	erasures := []func(tenant string) error{
		func(tenant string) error {
			_, err := nodes[1].Erase(ctx, storage.Erasure{Tenant: tenant}, 10, nil)
			return err
		},
		func(tenant string) error {
			_, err := nodes[1].DeleteEvents(ctx, storage.Erasure{Tenant: tenant}, nil)
			return err
		},
	}
	for i := range int64(40) {
		tenant := "tenant-" + itoa(i)
		outcomes := redirected(t, nodes[0], tenant)
		erased := make(chan error, 1)
		go func() { erased <- erasures[i%2](tenant) }()
		if i < 2 { // the others race
			erased <- <-erased
		}
		if _, err := nodes[0].Record(ctx, storage.RecordRequest{Outcomes: outcomes}); err != nil {
			t.Fatal(err)
		}
		if err := <-erased; err != nil {
			t.Fatal(err)
		}
		if n := nodes[0].countRows(t, `surehook.attempts WHERE coalesce(response, response_record) IS NOT NULL OR error LIKE '%echo%'`); n > 0 {
			t.Fatalf("erasure %d left %d responses", i, n)
		}
	}
	if _, err := nodes[0].Record(ctx, storage.RecordRequest{Outcomes: redirected(t, nodes[0], "kept")}); err != nil {
		t.Fatal(err)
	}
	if n := nodes[0].countRows(t, `surehook.attempts WHERE response = 'echo'`); n != 1 {
		t.Errorf("another tenant has %d responses", n)
	}
}

// redirected stores an event of a tenant, and returns the outcome of an attempt whose response echoes it.
func redirected(t *testing.T, s *Store, tenant string) []storage.Outcome {
	t.Helper()
	items := of("evt_"+tenant, tenant)
	items[0].Targets = []storage.Target{{EndpointKey: 1, Owned: true}}
	out, err := s.Append(t.Context(), storage.AppendRequest{Version: 0, Items: items})
	if err != nil {
		t.Fatal(err)
	}
	d := out[0].Deliveries[0]
	a := &surehook.Attempt{ID: newAttemptID(millis(time.Now())), EventKey: d.EventKey, EndpointKey: d.EndpointKey, Number: 1, CreatedAt: time.Now(),
		Status: surehook.AttemptFailed, Code: surehook.Redirect, HTTPStatus: 302, Error: "redirected to /echo", Response: []byte("echo"), ResponseRecord: []byte("echo")}
	return []storage.Outcome{{Delivery: d, Decision: surehook.DecisionRetry, Wait: time.Hour, Attempt: a}}
}
