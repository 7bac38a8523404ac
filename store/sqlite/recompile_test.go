package sqlite

import (
	"context"
	"fmt"
	"path/filepath"
	"testing"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// SQLite compiles a statement for each run if its plan may depend on a bound value,
// which costs more than storing an event.
func TestHotStatementsAreCompiledOnce(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	s, err := Open(t.Context(), filepath.Join(t.TempDir(), "surehook.db"), Options{})
	check(err)
	defer func() { check(s.Close()) }()
	check(s.write(1, func(c *conn) error {
		return s.putOutbox(c, storage.OutboxEvent{Event: &surehook.Event{ID: "first", Type: "a", Owner: "queued", Data: []byte(`1`)}})
	}))
	ep := &surehook.Endpoint{ID: "whk_1", Enabled: true, Ordered: true}
	check(s.CreateEndpoint(t.Context(), ep, 0, nil))
	const rounds = 5
	for round := range rounds {
		for _, e := range []surehook.Event{
			{ID: "plain"}, {ID: "plain"}, {ID: "plain", Tenant: "acme"},
			{ID: "owner", Owner: "ann"}, {ID: "second", Owner: "ann"}, {ID: "third", Owner: "ann"}, {ID: "identity", Identity: "bob"}, {ID: "queued", Owner: "queued"},
			{ID: "message", Tenant: "acme", Message: &surehook.Message{UID: fmt.Sprint("uid", round)}},
		} {
			e.ID = fmt.Sprint(e.ID, round)
			e.Type = "a"
			e.Data = []byte(`1`)
			out, err := s.Append(t.Context(), storage.AppendRequest{Version: 1, Items: []storage.Append{{Event: &e, Targets: []storage.Target{{EndpointKey: ep.Key, Ordered: true, Owned: e.Identity != ""}}}}})
			check(err)
			check(out[0].Err)
		}
		check(claimAndStep(t.Context(), s, ep.Key))
	}
	check(s.write(1, func(c *conn) error {
		for sql, statement := range c.stmts {
			if n := statement.Status(sqlite3.STMTSTATUS_REPREPARE, false); n >= rounds-1 {
				t.Errorf("compiled %d more times, want only once: %s", n, sql)
			}
		}
		return nil
	}))
}

// claimAndStep claims an endpoint's rows, and skips up to two of each sequence.
func claimAndStep(ctx context.Context, s *Store, endpoint int64) error {
	claims, err := s.Claim(ctx, storage.ClaimRequest{Endpoint: endpoint, Crashes: storage.DefaultCrashPolicy,
		Selections: []storage.ClaimSelection{{Class: storage.FirstAttempts, Limit: 20, MaxBytes: 1 << 20}, {Class: storage.Retries, Limit: 20, MaxBytes: 1 << 20}}})
	if err != nil {
		return err
	}
	for _, first := range claims[0].Rows {
		for next, maxBytes := &first, 1<<20; next != nil; maxBytes = 0 {
			skip := &storage.Outcome{Delivery: next.Delivery, Decision: surehook.DecisionSkip, Version: 1}
			results, err := s.Step(ctx, []storage.Step{{Outcome: skip, MaxBytes: maxBytes}})
			if err != nil {
				return err
			}
			next = results[0].Next
		}
	}
	return nil
}
