package postgres

import (
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/storetest"
	"github.com/surehook/surehook/store/internal/row"
)

// boundedClaim claims first attempts as the dispatcher does.
func boundedClaim(t *testing.T, s *Store, endpoint int64) storage.Claim {
	t.Helper()
	out, err := s.Claim(t.Context(), storage.ClaimRequest{Endpoint: endpoint, Crashes: storage.DefaultCrashPolicy, MayPostpone: true,
		Selections: []storage.ClaimSelection{{Class: storage.FirstAttempts, Limit: 100, MaxBytes: 1 << 20}}})
	if err != nil {
		t.Fatal(err)
	}
	return out[0]
}

// setExpiry changes when an endpoint's bound expires, and returns its due time.
func setExpiry(s *Store, endpoint int64, expires time.Time) int64 {
	s.bounds.mu.Lock()
	defer s.bounds.mu.Unlock()
	bound := s.bounds.bounds[boundKey{endpoint, storage.FirstAttempts}]
	bound.expires = expires
	return bound.from
}

func TestClaimsSkipRowsThatAnOldSnapshotKeeps(t *testing.T) {
	clock := storetest.NewClock()
	dsn := timed(t, clock)
	s := reopenable(t, dsn, Options{})()
	ep := &surehook.Endpoint{ID: "whk_1", Enabled: true}
	if err := s.CreateEndpoint(t.Context(), ep, 0, nil); err != nil {
		t.Fatal(err)
	}
	if _, err := connect(t, dsn).Exec(t.Context(), `BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1`); err != nil {
		t.Fatal(err)
	}
	pages := func() int {
		clock.Advance(2 * boundMargin)
		boundedClaim(t, s, ep.Key)
		from := setExpiry(s, ep.Key, time.Now().Add(time.Hour))
		rows, _ := looked(t, s, claimRows(storage.ClaimSelection{Class: storage.FirstAttempts}), ep.Key, 1, 3, 8, from, 100)
		next, _ := looked(t, s, claimNext(storage.FirstAttempts), ep.Key, 8, from, row.Parked)
		return rows + next
	}
	churn(t, s, ep, 5, false)
	before := pages()
	churn(t, s, ep, 45, false)
	if after := pages(); after > before+10 {
		t.Errorf("a claim reads %d pages after 5,000 deliveries, and %d after 500", after, before)
	}
}

func TestRowsBelowTheBoundAreFound(t *testing.T) {
	release := func(t *testing.T, s *Store, d storage.Delivery) {
		if _, err := s.Record(t.Context(), storage.RecordRequest{Outcomes: []storage.Outcome{{Delivery: d, Decision: surehook.DecisionRelease}}}); err != nil {
			t.Fatal(err)
		}
	}
	for name, free := range map[string]func(t *testing.T, nodes [2]*Store, d storage.Delivery){
		"after a release by this node": func(t *testing.T, nodes [2]*Store, d storage.Delivery) {
			release(t, nodes[0], d)
		},
		"after a scan": func(t *testing.T, nodes [2]*Store, d storage.Delivery) {
			release(t, nodes[1], d)
			if _, err := nodes[0].DueEndpoints(t.Context()); err != nil {
				t.Fatal(err)
			}
		},
		"when the bound expires": func(t *testing.T, nodes [2]*Store, d storage.Delivery) {
			release(t, nodes[1], d)
			if c := boundedClaim(t, nodes[0], d.EndpointKey); len(c.Rows) > 0 || c.Next.IsZero() {
				t.Fatalf("a bounded claim returned %d rows and the next time %v", len(c.Rows), c.Next)
			}
			setExpiry(nodes[0], d.EndpointKey, time.Now())
		},
	} {
		t.Run(name, func(t *testing.T) {
			dsn := migrated(t)
			nodes := twoOn(t, dsn, Options{})
			ep := holding(t, nodes[0], 1)
			exec(t, dsn, `UPDATE surehook.pending SET owner = NULL, due = due - 60000`)
			held := boundedClaim(t, nodes[0], ep.Key).Rows[0].Delivery
			setExpiry(nodes[0], ep.Key, time.Now().Add(time.Hour))
			free(t, nodes, held)
			if c := boundedClaim(t, nodes[0], ep.Key); len(c.Rows) != 1 {
				t.Errorf("claimed %d rows, want 1", len(c.Rows))
			}
		})
	}
}
