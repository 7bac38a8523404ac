package schedule

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/breaker"
	"github.com/surehook/surehook/internal/core/storage"
)

var laneSeeds = flag.Uint64("sequences", 400, "how many sequences TestNoDeliveryIsStranded draws")

func TestNoDeliveryIsStranded(t *testing.T) {
	singleThreaded(t)
	seen := map[string]bool{}
	for seed := range *laneSeeds {
		w := newWorld(t, seed)
		w.afterStep = func(e Event, a *Actions) {
			seen[fmt.Sprintf("%T", e)] = true
			if problem := w.violation(a); problem != "" {
				t.Fatalf("seed %d, at %s, after %T: %s", seed, w.clock, e, problem)
			}
			reason, _ := w.lane.gate.check(&w.lane.queue.first)
			seen[string(reason)] = true
		}
		for range 60 {
			w.disturb()
			w.run(oneOf(w.dice, 0, ms, 30*ms, time.Second, 5*time.Second))
		}
		w.finish()
		if problem := w.leftover(); problem != "" {
			t.Fatalf("seed %d: %s", seed, problem)
		}
	}
	for _, name := range []string{"paused", "held", "breaker", "retry_after", "rate_limit", "concurrency", "server_capacity", "batch", "store",
		"schedule.Granted", "schedule.Unreserve", "schedule.ClaimFailed", "schedule.RowsEnded", "schedule.Expired", "schedule.Abandoned", "schedule.Drain",
		"schedule.Prioritized"} {
		if !seen[name] {
			t.Errorf("no sequence reached %s", name)
		}
	}
}

// disturb does one thing that a user, a receiver or the node can do to a lane.
func (w *world) disturb() {
	d := w.dice
	switch n := d.IntN(26); {
	case n < 9:
		size := oneOf(d, 100, 100, 100, 100, worldMemory/3)
		for range oneOf(d, 1, 1, 3, 12, 80) {
			w.publish(size)
		}
	case n < 12:
		status := oneOf(d, 200, 200, 0, 400, 429, 500, 503)
		share := oneOf(d, 0.2, 1, 1)
		took := oneOf(d, ms, 100*ms, 3*time.Second)
		w.respond = func() (int, time.Duration) {
			if d.chance(share) {
				return status, took
			}
			return 200, took
		}
	case n < 17:
		w.change(w.changeSetting)
	case n == 17:
		w.held = d.chance(0.4)
		w.step(HoldChanged{Held: w.held})
	case n == 18:
		w.storeDown = d.chance(0.3)
		w.leaseEnd = oneOf(d, 0, 0, w.clock+1)
	case n == 19:
		w.otherBytes = oneOf(d, 0, worldMemory/2, 3*worldMemory)
	case n == 20:
		w.setCapacity(oneOf(d, 0, 2, 64, 64))
	case n == 21:
		r := w.store(100)
		r.Lost = oneOf(d, 0, 6)
		r.Due = r.Due.Add(oneOf(d, 0, time.Minute))
		w.step(DueAt{Class: storage.FirstAttempts, Time: r.Due})
	case n == 22:
		w.setNodes(oneOf(d, 1, 1, 2, 3))
	case n > 23 && len(w.rows) > 0:
		w.retry(w.rows[d.IntN(len(w.rows))])
	case d.chance(0.3):
		w.newEpoch()
	default:
		w.step(Sweep{})
	}
}

func (w *world) changeSetting(e *surehook.Endpoint) {
	d := w.dice
	switch d.IntN(8) {
	case 0:
		e.Enabled = d.chance(0.7)
	case 1:
		e.Limits.Paused = d.chance(0.3)
	case 2:
		e.Limits.Concurrency = oneOf(d, 0, 1, 4)
	case 3:
		e.Limits.Rate = oneOf(d, 0, 0.5, 20)
	case 4:
		e.Ordered = d.chance(0.4)
	case 5:
		e.Batch = oneOf(d, surehook.Batch{}, surehook.Batch{MaxEvents: 5}, surehook.Batch{MaxEvents: 10, MaxWait: 2 * time.Second})
	case 6:
		e.Profile = oneOf(d, "standard", "purple-wolf", "sentinel")
	default:
		e.URL += "/"
	}
}

func (w *world) setCapacity(requests int) {
	w.freeGrants = requests - w.grantsOut
	w.offerGrant()
}

// setNodes changes the membership, after which a node scans the store.
func (w *world) setNodes(n int) {
	w.nodes = n
	w.scannedAsHome = false
	w.soon(func() {
		lease := w.Lease()
		w.scannedAsHome = Home(&lease, w.endpoint.Key) == lease.Epoch
		w.step(Scanned{Due: w.StoreNow()})
	})
}

func (w *world) newEpoch() {
	w.epoch++
	for _, r := range w.rows {
		r.owned = false
	}
	w.setNodes(w.nodes)
}

// violation checks the lane's invariants after a step.
func (w *world) violation(a *Actions) string {
	l := w.lane
	stopped := w.held || w.endpoint.Limits.Paused || !w.endpoint.Enabled || w.phase == Draining
	switch limit := w.endpoint.Limits.Concurrency; {
	case len(a.Start) > 0 && stopped:
		return "a request started although the endpoint is stopped"
	case len(a.Start) > 0 && limit > 0 && l.queue.running() > limit:
		return "the cap is exceeded"
	case stopped, l.gate.maximum(new(w.Lease())) == 0:
		return ""
	}
	if w.outstanding > 0 || w.wanted != nil {
		return "" // a request, a claim or a grant will cause the next step
	}
	for _, b := range l.queue.backlogs() {
		if problem := w.stranded(b); problem != "" {
			return problem
		}
	}
	return ""
}

// stranded checks a backlog of a lane that only its timer can advance.
func (w *world) stranded(b *backlog) string {
	var due time.Time
	if len(b.items) > 0 {
		due = w.now()
	}
	for _, r := range w.available() {
		if (r.Attempt > 0) == b.retry() {
			due = earliest(r.Due.Add(-w.storeAhead), due)
		}
	}
	if due.IsZero() {
		return ""
	}
	if w.timerAt.IsZero() {
		return "a delivery has no request, claim or timer"
	}
	// The timer may be later than the delivery only for a reason that the gate reports.
	latest := due.Add(StoreRetry)
	for _, t := range []time.Time{w.now().Add(StoreRetry), w.waitEnd()} {
		if t.After(latest) {
			latest = t
		}
	}
	if w.timerAt.After(latest) {
		return fmt.Sprintf("a delivery could start in %s, but the timer fires in %s", latest.Sub(w.now()), w.timerAt.Sub(w.now()))
	}
	return ""
}

// waitEnd returns the end of the longest wait that the gate reports.
func (w *world) waitEnd() time.Time {
	g := &w.lane.gate
	_, first := g.check(&w.lane.queue.first)
	_, retries := g.check(&w.lane.queue.retries)
	return slices.MaxFunc([]time.Time{first, retries, g.pausedUntil, w.standbyEnd()}, time.Time.Compare)
}

// standbyEnd returns until when the lane may leave its deliveries to the home node.
func (w *world) standbyEnd() time.Time {
	if w.scannedAsHome {
		return time.Time{}
	}
	return w.lane.gate.limiter.StandbyUntil()
}

// finish removes all obstacles, and then lets the lane deliver, end or drain its rows.
func (w *world) finish() {
	w.storeDown = false
	w.leaseEnd = 0
	w.respond = func() (int, time.Duration) { return 200, ms }
	w.setCapacity(64)
	switch w.dice.IntN(5) {
	case 0:
		w.run(time.Second) // publishers end before a drain begins
		w.phase = Draining
		w.step(Drain{})
	case 1:
		w.change(func(e *surehook.Endpoint) {
			e.Deleted = true
			e.Enabled = false
		})
	default:
		w.held = false
		w.setNodes(1)
		w.change(func(e *surehook.Endpoint) {
			e.Enabled = true
			e.Limits.Paused = false
		})
	}
	w.run(100 * time.Hour)
}

// leftover checks a lane that has finished.
func (w *world) leftover() string {
	owned := slices.ContainsFunc(w.rows, func(r *storedRow) bool { return r.owned })
	switch {
	case owned:
		return "a row was neither recorded nor released"
	case len(w.rows) > 0 && w.phase != Draining:
		return fmt.Sprintf("%d rows are left", len(w.rows))
	case w.lane.Busy():
		return "the lane is busy"
	case w.endpoint.Deleted && !w.lane.Finished():
		return "the lane of a deleted endpoint cannot be dropped"
	case w.queuedBytes != 0, w.grantsOut != 0:
		return fmt.Sprintf("%d bytes and %d grants were not returned", w.queuedBytes, w.grantsOut)
	}
	return ""
}

// Other lanes wait for an isolated delivery, so it must not wait for the next probe in memory.
func TestAnOpenBreakerReleasesAnIsolatedDelivery(t *testing.T) {
	w := newWorld(t, 1)
	w.change(func(e *surehook.Endpoint) { e.Limits.Concurrency = 1 })
	w.respond = func() (int, time.Duration) { return 500, 3 * time.Second }
	w.publish(1)
	w.run(time.Second)
	isolated := w.store(1)
	isolated.Lost = 3
	w.step(Stored{Class: storage.AnyClass})
	w.run(time.Second)
	if !isolated.owned {
		t.Fatal("the delivery is not waiting behind the request in flight")
	}
	// After an outage of a minute and a failed probe, the next probe is more than 2 s away.
	b := &w.lane.gate.breaker
	for range 2 * breaker.Threshold {
		b.Done(w.now().Add(-time.Minute), b.Start(false), breaker.Failed)
	}
	b.Done(w.now(), b.Start(false), breaker.Failed)
	w.run(3 * time.Second)
	if isolated.owned || isolated.Attempt > 0 {
		t.Errorf("the delivery was not released unsent: %+v", isolated)
	}
	w.respond = func() (int, time.Duration) { return 200, ms }
	w.run(2 * time.Hour)
	if got := w.ended[isolated.ID]; len(w.rows) > 0 || got != surehook.DecisionComplete {
		t.Errorf("%d rows are left, and the isolated delivery ended as %v", len(w.rows), got)
	}
}

// A node can learn that the home node has left after the last event was published.
func TestAStandbyNodeTakesOverWithoutANewEvent(t *testing.T) {
	w := newWorld(t, 1)
	w.nodes = 2
	for Home(new(w.Lease()), w.endpoint.Key) == w.epoch {
		w.epoch++
	}
	w.respond = func() (int, time.Duration) {
		if w.lane.queue.running() > 2 {
			return 503, ms
		}
		return 200, 100 * ms
	}
	for range 1000 {
		w.publish(1)
		w.run(10 * ms)
	}
	w.respond = func() (int, time.Duration) { return 200, ms }
	w.run(time.Minute)
	if !w.lane.gate.standingBy(w.now()) || len(w.rows) == 0 {
		t.Fatal("the node has not left a backlog to the home node")
	}
	w.setNodes(1)
	w.run(time.Minute)
	if left := len(w.available()); left > 0 {
		t.Errorf("%d deliveries are still waiting for the node that left", left)
	}
}

func TestOurOwnFaultsDoNotCountAgainstTheReceiver(t *testing.T) {
	w := newWorld(t, 1)
	w.lane.Step(w.now(), Reserve{Size: 1})
	r := w.store(1)
	w.own(r)
	turn := w.lane.Step(w.now(), Push{Delivery: r.Delivery, Payload: r.payload}).Start[0]
	outcome := w.lane.Step(w.now(), Responded{Turn: turn, Attempt: &surehook.Attempt{Number: 1, Code: surehook.Crashed}}).Outcome
	if outcome.Decision != surehook.DecisionFail || w.lane.gate.failures != 0 {
		t.Errorf("decision %v, and %d failures of the receiver", outcome.Decision, w.lane.gate.failures)
	}
}
