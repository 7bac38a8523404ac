package postgres

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/store/internal/row"
)

func successStep(d storage.Delivery) storage.Step {
	a := &surehook.Attempt{ID: newAttemptID(millis(time.Now())), EventKey: d.EventKey, EndpointKey: d.EndpointKey,
		Number: d.Attempt + 1, Status: surehook.AttemptSucceeded, CreatedAt: time.Now(), Response: []byte("ok")}
	return storage.Step{Outcome: &storage.Outcome{Delivery: d, Decision: surehook.DecisionComplete, Attempt: a, Version: 1}, MaxBytes: 1 << 20}
}

// followSequence makes up to n steps from a claimed delivery, and returns the last one that it claimed.
func followSequence(ctx context.Context, s *Store, d storage.Delivery, n int) (storage.Delivery, error) {
	for range n {
		results, err := s.Step(ctx, []storage.Step{successStep(d)})
		if err != nil || results[0].Next == nil {
			return d, err
		}
		d = results[0].Next.Delivery
	}
	return d, nil
}

func orderedClaim(endpoint int64) storage.ClaimRequest {
	return storage.ClaimRequest{Endpoint: endpoint, Ordered: true, Crashes: storage.DefaultCrashPolicy,
		Selections: []storage.ClaimSelection{{Class: storage.AnyClass, Limit: 4, MaxBytes: 1 << 20}}}
}

// orderedBacklog gives a healthy ordered endpoint n deliveries of one owner, and returns the first, which is claimed.
func orderedBacklog(t *testing.T, s *Store, n int) storage.Delivery {
	t.Helper()
	ep := &surehook.Endpoint{ID: "whk_1", Enabled: true, Ordered: true}
	must(t, s.CreateEndpoint(t.Context(), ep, 0, nil))
	must(t, s.do(t.Context(), `UPDATE surehook.endpoints SET last_success_at = 1`))
	return appendOrdered(t, s, ep.Key, "ann", n)
}

// appendOrdered appends a new owner's events, and returns the first delivery.
func appendOrdered(t *testing.T, s *Store, endpoint int64, owner string, n int) storage.Delivery {
	t.Helper()
	items := make([]storage.Append, n)
	for i := range items {
		items[i] = ownedEvent(fmt.Sprint(owner, i), owner)
		items[i].Targets = []storage.Target{{EndpointKey: endpoint, Ordered: true, Owned: true}}
	}
	out, err := s.Append(t.Context(), storage.AppendRequest{Version: 1, Items: items})
	must(t, err)
	return out[0].Deliveries[0]
}

func TestStepsAndOrderedClaimsTakeOneRoundTrip(t *testing.T) {
	node := reopenable(t, migrated(t), Options{})()
	d := orderedBacklog(t, node, 100)
	s, trips := countRoundTrips(t, node)
	advanced := 0
	for round := range 10 { // the first round prepares the statements
		_, err := s.ids.take(t.Context(), s.pool, 1)
		must(t, err)
		trips.Store(0)
		_, err = s.Claim(t.Context(), orderedClaim(d.EndpointKey))
		must(t, err)
		next, err := followSequence(t.Context(), s, d, 1)
		must(t, err)
		if got := trips.Load(); round > 0 && got != 2 {
			t.Errorf("a claim and a step took %d round trips, want 2", got)
		}
		if next.ID != d.ID {
			advanced++
		}
		d = next
	}
	if got := s.countRows(t, `surehook.attempts`); got != advanced || got == 0 {
		t.Errorf("%d steps stored %d attempts, want some, and one for each", advanced, got)
	}
}

func TestAStepLeavesDecisionsToRecord(t *testing.T) {
	for name, prepare := range map[string]string{
		"the event was erased":  `UPDATE surehook.events SET data = NULL; UPDATE surehook.counters SET value = 1::bigint << 62 WHERE name = 'erased_up_to'`,
		"ordering is off":       `UPDATE surehook.endpoints SET ordered = false`,
		"the lease has ended":   `DELETE FROM surehook.nodes`,
		"the clock has stepped": testClock(time.Now().Add(-time.Minute)),
	} {
		t.Run(name, func(t *testing.T) {
			dsn := migrated(t)
			node := reopenable(t, dsn, Options{})()
			step := successStep(orderedBacklog(t, node, 2))
			s, _ := countRoundTrips(t, node) // it has no job that would notice the change
			must(t, s.measureClockOffset(t.Context(), s.pool))
			exec(t, dsn, prepare)
			results, err := s.Step(t.Context(), []storage.Step{step})
			must(t, err)
			if results[0] != (storage.StepResult{}) || step.Outcome.Attempt.Key != 0 {
				t.Errorf("got %+v and the attempt key %d, want neither", results[0], step.Outcome.Attempt.Key)
			}
			if s.countRows(t, `surehook.attempts`) != 0 || s.countRows(t, `surehook.pending`) != 2 {
				t.Error("the step has changed rows, want no change")
			}
		})
	}
}

func TestAStepWithALostResponseLeavesNothingClaimed(t *testing.T) {
	dsn := migrated(t)
	f := &faults{}
	s := reopenable(t, dsn, Options{ListenDSN: dsn, MaxConns: 1, dial: f.dial})()
	d, err := followSequence(t.Context(), s, orderedBacklog(t, s, 100), 1) // prepares the statements
	must(t, err)
	for try := 0; err == nil; try++ { // a background job may meet the fault instead
		if try == 50 {
			t.Fatal("no step has failed, want one to")
		}
		f.arm(cutAfter, 1)
		d, err = followSequence(t.Context(), s, d, 1)
		f.disarm()
	}
	if !testkit.Eventually(time.Minute, func() bool { return s.countRows(t, `surehook.pending WHERE owner IS NOT NULL`) == 0 }) {
		t.Error("a delivery stays claimed, want it freed")
	}
}

// The append cannot see the earlier event that an open replay may add to the sequence.
func TestAnAppendClaimsNothingDuringAReplay(t *testing.T) {
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	endpoint := orderedBacklog(t, s, 1).EndpointKey
	_, endReplay := holdLock(t, dsn, `SELECT pg_advisory_xact_lock(hashtextextended('surehook `+row.ReplayLock(endpoint)+`', 0))`)
	if d := appendOrdered(t, s, endpoint, "bob", 1); d.Epoch != 0 {
		t.Error("the append has claimed its delivery, want it left to a claim")
	}
	endReplay()
	if d := appendOrdered(t, s, endpoint, "cat", 1); d.Epoch == 0 {
		t.Error("the append has left its delivery after the replay, want it claimed")
	}
	if got := s.countRows(t, `surehook.pending WHERE owner IS NULL`); got != 1 {
		t.Errorf("%d deliveries are free, want 1", got)
	}
}

func TestParkingABacklogYieldsToTheEndOfOrdering(t *testing.T) {
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	request := orderedClaim(orderedBacklog(t, s, 100).EndpointKey)
	request.Selections[0].Limit = 20
	c, err := s.tryClaim(t.Context(), request, nil, (*claimTx).runDirect)
	must(t, err)
	_, err = s.UpdateEndpoint(t.Context(), storage.EndpointChange{ID: "whk_1", Change: func(e *surehook.Endpoint) error {
		e.Ordered = false
		return nil
	}})
	must(t, err)
	c.parkBacklog(t.Context())
	if got := s.countRows(t, `surehook.pending WHERE `+row.AwaitsTurn); got != 0 {
		t.Errorf("%d rows of an unordered endpoint are parked, want none", got)
	}
}

// A replay of a range locks the delivery in flight, and adds earlier ones.
func TestAStepSeesTheReplayThatItWaitedFor(t *testing.T) {
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	first := orderedBacklog(t, s, 3)
	second, err := stepFrom(t.Context(), s, first)
	must(t, err)
	replay, err := connect(t, dsn).Begin(t.Context())
	must(t, err)
	found, err := s.replayEvents(t.Context(), replay, []int64{first.EventKey, second.EventKey})
	must(t, err)
	_, err = s.requeue(t.Context(), replay, first.EndpointKey, found, millis(first.Due), replayBulk)
	must(t, err)

	var next storage.Delivery
	stepped := inBackground(func() (err error) {
		next, err = stepFrom(t.Context(), s, second)
		return err
	})
	testkit.WaitFor(t, time.Minute, "the step to wait", func() bool {
		return s.countRows(t, `pg_stat_activity WHERE datname = current_database() AND wait_event = 'transactionid'`) > 0
	})
	must(t, replay.Commit(t.Context()))
	must(t, <-stepped)
	if next.EventKey != first.EventKey {
		t.Errorf("the step claimed event %d, want the replayed event %d", next.EventKey, first.EventKey)
	}
}

// stepFrom returns the delivery that a step claims. It tries again, because a pause of the process makes a step do nothing.
func stepFrom(ctx context.Context, s *Store, d storage.Delivery) (storage.Delivery, error) {
	for range 5 {
		if next, err := followSequence(ctx, s, d, 1); err != nil || next.ID != d.ID {
			return next, err
		}
	}
	return d, errors.New("no step has claimed the next delivery")
}
