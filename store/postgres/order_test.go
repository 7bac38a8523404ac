package postgres

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// sender claims an ordered endpoint's rows and reports on them, as one of many.
type sender struct {
	t      *testing.T
	s      *Store
	key    int64
	flying *sync.Map // owners of which one is out
	n      int
}

func (w *sender) run(stop <-chan struct{}) {
	for {
		request := orderedClaim(w.key)
		request.Ordered = rand.IntN(2) == 0
		claims, err := w.s.Claim(w.t.Context(), request)
		if storage.IsLocked(err) { // a claim waits only briefly
			continue
		}
		if err != nil {
			w.t.Error(err)
			return
		}
		c := claims[0]
		for _, r := range c.Rows {
			w.send(r)
		}
		select {
		case <-stop:
			return
		default:
			if len(c.Rows) == 0 {
				time.Sleep(time.Millisecond) //nolint:forbidigo // nobody tells
			}
		}
	}
}

func (w *sender) send(r storage.Claimed) {
	if _, out := w.flying.LoadOrStore(r.Event.Owner, true); out {
		w.t.Errorf("two at once of %s", r.Event.Owner)
	}
	w.n++
	ms := time.Now().UnixMilli()
	o := storage.Outcome{Delivery: r.Delivery, Version: 1, Wait: time.Duration(rand.IntN(3)) * time.Millisecond,
		Attempt: &surehook.Attempt{ID: newAttemptID(ms), EventKey: r.Event.Key, EndpointKey: w.key, Number: r.Delivery.Attempt + 1, CreatedAt: time.Now()}}
	switch n := rand.IntN(10); {
	case n < 6:
		o.Decision, o.Attempt.Status = surehook.DecisionComplete, surehook.AttemptSucceeded
	case n < 8:
		o.Decision, o.Attempt.Status = surehook.DecisionRetry, surehook.AttemptFailed
	case n < 9:
		o.Decision, o.Attempt.Status = surehook.DecisionFail, surehook.AttemptDead
	default:
		o.Decision, o.Attempt = surehook.DecisionRelease, nil
	}
	w.flying.Delete(r.Event.Owner) // whoever claims the next one may be quicker than our answer
	if o.Decision == surehook.DecisionComplete && w.step(&o) {
		return
	}
	if _, err := w.s.Record(w.t.Context(), storage.RecordRequest{Outcomes: []storage.Outcome{o}}); err != nil {
		w.t.Error(err)
	}
}

// step reports whether a step has recorded a success. It also sends the step's next delivery.
func (w *sender) step(o *storage.Outcome) bool {
	results, err := w.s.Step(w.t.Context(), []storage.Step{{Outcome: o, MaxBytes: rand.IntN(4) << 10}})
	if storage.IsLocked(err) {
		return false
	}
	if err != nil {
		w.t.Error(err)
		return false
	}
	if next := results[0].Next; next != nil {
		w.send(*next)
	}
	return results[0].Recorded
}

// Nodes that claim, report and replay at one time never have two rows of a
// sequence out, and leave none parked behind nothing.
func TestOrderUnderContention(t *testing.T) {
	dsn := migrated(t)
	setDatabaseDefaults(t, dsn, `default_transaction_isolation = 'repeatable read'`)
	var log logBuffer
	a, b := reopenable(t, dsn, log.options())(), reopenable(t, dsn, log.options())()
	ctx := t.Context()
	ep := &surehook.Endpoint{ID: "whk_1", URL: "https://example.com", EventTypes: []string{"*"}, Enabled: true, Ordered: true}
	if err := a.CreateEndpoint(ctx, ep, 0, nil); err != nil {
		t.Fatal(err)
	}
	_, version, err := storage.ChangedEndpoints(ctx, a, 0)
	if err != nil {
		t.Fatal(err)
	}
	var flying sync.Map
	var senders sync.WaitGroup
	stop := make(chan struct{})
	for i := range 4 {
		w := &sender{t: t, s: []*Store{a, b}[i%2], key: ep.Key, flying: &flying}
		senders.Go(func() { w.run(stop) })
	}
	var events []int64
	for i := range 300 {
		e := &surehook.Event{ID: fmt.Sprintf("evt_%d", i), Type: "a", Owner: fmt.Sprintf("o%d", i%5), OccurredAt: time.Now(), Data: []byte("1")}
		out, err := []*Store{a, b}[i%2].Append(ctx, storage.AppendRequest{Version: version, Items: []storage.Append{{Event: e, Targets: []storage.Target{{EndpointKey: ep.Key, Ordered: true, Owned: true}}}}})
		if err != nil || out[0].Err != nil {
			t.Fatal(err, out)
		}
		if d := out[0].Deliveries[0]; d.Epoch != 0 {
			w := &sender{t: t, s: []*Store{a, b}[i%2], key: ep.Key, flying: &flying}
			senders.Go(func() { w.send(storage.Claimed{Delivery: d, Event: e}) })
		}
		events = append(events, out[0].EventKey)
		if i%3 == 0 {
			if _, err := a.Replay(ctx, ep.Key, []int64{events[rand.IntN(len(events))]}, nil); err != nil {
				t.Fatal(err)
			}
		}
	}
	for limit := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) { //nolint:forbidigo // nobody tells
		n, err := a.PendingCount(ctx)
		if err != nil || time.Now().After(limit) {
			t.Errorf("still pending: %+v, %v", n, err)
			break
		}
		if n == (storage.PendingCount{}) {
			break
		}
	}
	close(stop)
	senders.Wait()
	if log.count("released ordered deliveries") > 0 {
		t.Error("deliveries were stranded")
	}
}

func TestStrandedSequencesAreReleased(t *testing.T) {
	dsn := migrated(t)
	reopen := reopenable(t, dsn, Options{})
	s := reopen()
	ep := &surehook.Endpoint{ID: "whk_1", Enabled: true, Ordered: true}
	if err := s.CreateEndpoint(t.Context(), ep, 0, nil); err != nil {
		t.Fatal(err)
	}
	for i := range 9 {
		e := &surehook.Event{ID: fmt.Sprint("evt_", i), Type: "a", Owner: fmt.Sprint(i % 3), Data: []byte("1")}
		if _, err := s.Append(t.Context(), storage.AppendRequest{Version: 1, Items: []storage.Append{{Event: e, Targets: []storage.Target{{EndpointKey: ep.Key, Ordered: true}}}}}); err != nil {
			t.Fatal(err)
		}
	}
	const strand = `UPDATE surehook.pending SET owner = NULL, due = 1::bigint << 60`
	exec(t, dsn, strand)
	for _, want := range []int{3, 0} { // the second scan finds the first rows held
		if err := s.releaseStranded(t.Context(), 2); err != nil {
			t.Fatal(err)
		}
		if got := claimable(t, s, ep); got != want {
			t.Fatalf("claimed %d rows, want %d", got, want)
		}
	}
	exec(t, dsn, strand)
	s = reopen()
	for deadline := time.Now().Add(time.Minute); claimable(t, s, ep) == 0; {
		if time.Now().After(deadline) {
			t.Fatal("a restart released nothing")
		}
	}
}

func TestAnErasureLeavesTheRestOfABacklogParked(t *testing.T) {
	dsn := migrated(t)
	s := reopenable(t, dsn, Options{})()
	orderedBacklog(t, s, 30)
	exec(t, dsn, `UPDATE surehook.pending SET due = 1::bigint << 60 WHERE owner IS NULL`)
	erased, err := s.Erase(t.Context(), storage.Erasure{Tenant: "acme"}, 10, nil)
	must(t, err)
	if due := s.countRows(t, `surehook.pending WHERE owner IS NULL AND due < 1::bigint << 60`); erased.Deliveries != 9 || due != 0 {
		t.Errorf("the erasure ended %d deliveries and made %d due, want 9 and none", erased.Deliveries, due)
	}
}
