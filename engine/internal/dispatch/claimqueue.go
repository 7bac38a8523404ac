package dispatch

import (
	"slices"
	"sync"
	"time"

	"github.com/surehook/surehook/internal/core/claim"
)

// claimKind separates claims by the state of their endpoint. Each kind has its own
// queue and workers, so that failing endpoints neither delay the claims of healthy
// ones nor take all of the store's connections.
type claimKind int

const (
	healthyClaim  claimKind = iota
	unprovenClaim           // for an endpoint that is failing, or has had neither a success nor a new event on this node
	probeClaim              // for an open breaker
	claimKinds
)

const (
	maxClaims         = 16 // concurrent claims for healthy endpoints
	maxUnprovenClaims = 3
	maxProbeClaims    = 2

	// crowdedQueue is the number of waiting claims from which an untried endpoint gets fewer retries at once.
	crowdedQueue = 32

	// All nodes together make one failing probe per probeInterval, after a burst.
	probeInterval = time.Second / 50
	probeBurst    = 4 * time.Second
)

var claimWorkers = [claimKinds]int{healthyClaim: maxClaims, unprovenClaim: maxUnprovenClaims, probeClaim: maxProbeClaims}

// claimQueue holds the lanes that wait for a claim of one kind.
type claimQueue struct {
	mu       sync.Mutex
	waiting  []waitingClaim
	workers  int
	byOutage bool // the next turn goes to the newest outage
}

type waitingClaim struct {
	lane   *lane
	outage time.Time // when its breaker opened; zero unless the claim is for a probe
}

// push adds a lane, and reports whether the caller must start another worker.
func (q *claimQueue) push(w waitingClaim, maxWorkers int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = append(q.waiting, w)
	if q.workers == maxWorkers {
		return false
	}
	q.workers++
	return true
}

func (q *claimQueue) crowded() bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.waiting) >= crowdedQueue
}

// pop returns the next lane, or nil if the worker must exit. Lanes go in the order of their
// arrival, except that every second probe is for the newest outage, which is the likeliest to end.
func (q *claimQueue) pop(kind claimKind) *lane {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		q.workers--
		return nil
	}
	if q.byOutage {
		q.byOutage = false
		return q.removeNewestOutage()
	}
	q.byOutage = kind == probeClaim
	l := q.waiting[0].lane
	q.waiting[0] = waitingClaim{}
	q.waiting = q.waiting[1:]
	return l
}

func (q *claimQueue) removeNewestOutage() *lane {
	newest := 0
	for i := range q.waiting {
		if q.waiting[i].outage.After(q.waiting[newest].outage) {
			newest = i
		}
	}
	l := q.waiting[newest].lane
	q.waiting = slices.Delete(q.waiting, newest, newest+1)
	return l
}

// probeBudget limits the rate of probes. Successful probes are refunded, so many
// endpoints can recover at once.
type probeBudget struct {
	mu   sync.Mutex
	next time.Time // when the budget allows the next probe
}

// wait returns the time until the budget allows a probe.
func (b *probeBudget) wait(now time.Time) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.next.Sub(now)
}

// charge takes a cost from the budget. A negative cost is a refund.
func (b *probeBudget) charge(now time.Time, cost time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if earliest := now.Add(-probeBurst); b.next.Before(earliest) {
		b.next = earliest
	}
	b.next = b.next.Add(cost)
}

// probeCost is the part of this node's budget that one probe takes.
func (d *Dispatcher) probeCost() time.Duration {
	return probeInterval * time.Duration(max(len(d.store.Lease().Nodes), 1))
}

// kindOf returns the kind of a claim. Callers hold mu.
func (l *lane) kindOf(selections []claim.Selection) claimKind {
	retry := selections[0].Class == claim.Retry // first attempts come first, if there are any
	switch {
	case l.breaker.Restricts(retry):
		return probeClaim
	case l.breaker.Restricts(true):
		return unprovenClaim
	case !l.lastSuccess.IsZero():
		return healthyClaim
	case !retry && l.hadNewEvent:
		return healthyClaim
	}
	return unprovenClaim
}

// probesOnlyRetries reports whether the breaker is open for retries, but not for first attempts.
// Callers hold mu.
func (l *lane) probesOnlyRetries() bool {
	return l.breaker.Restricts(true) && !l.breaker.Restricts(false)
}

// queueClaim adds the lane to a queue, unless it is there. It may also be in another
// queue, from before its state changed. Callers hold mu.
func (l *lane) queueClaim(kind claimKind) {
	if l.claimQueued[kind] {
		return
	}
	l.claimQueued[kind] = true
	l.prefetch.drained()
	if l.d.claims[kind].push(waitingClaim{lane: l, outage: l.breaker.OpenedAt()}, claimWorkers[kind]) {
		l.d.run(func() { l.d.serveClaims(kind) })
	}
}

// awaitsClaim reports whether a claim is running or will start soon. Callers hold mu.
func (l *lane) awaitsClaim() bool {
	return l.claiming || l.claimQueued[healthyClaim] || l.claimQueued[unprovenClaim]
}

// serveClaims makes the claims of one kind until none is waiting.
func (d *Dispatcher) serveClaims(kind claimKind) {
	for {
		if kind == probeClaim {
			d.awaitProbeBudget()
		}
		l := d.claims[kind].pop(kind)
		if l == nil {
			return
		}
		l.claim(kind)
	}
}

// awaitProbeBudget returns early during a drain, when claims do nothing.
func (d *Dispatcher) awaitProbeBudget() {
	for wait := d.probes.wait(d.now()); wait > 0; wait = d.probes.wait(d.now()) {
		select {
		case <-time.After(min(wait, d.probeCost())):
		case <-d.open.Done():
			return
		}
	}
}
