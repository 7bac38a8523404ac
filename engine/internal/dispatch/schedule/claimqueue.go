package schedule

import (
	"slices"
	"time"
)

// ClaimKind separates claims by the state of their endpoint. Each kind has its own
// queue and workers, so that failing endpoints neither delay the claims of healthy
// ones nor take all of the store's connections.
type ClaimKind int

// The kinds, from the most to the least urgent.
const (
	HealthyClaim  ClaimKind = iota
	UnprovenClaim           // for an endpoint that is failing, or has had neither a success nor a new event on this node
	ProbeClaim              // for an open breaker
	ClaimKinds              // the number of kinds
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

var claimWorkers = [ClaimKinds]int{HealthyClaim: maxClaims, UnprovenClaim: maxUnprovenClaims, ProbeClaim: maxProbeClaims}

// QueuedClaim is a lane's request for a turn in a ClaimQueue.
type QueuedClaim struct {
	Kind   ClaimKind
	outage time.Time // when the lane's breaker opened, if it is open
}

// ClaimQueue orders the lanes of a node that wait for a claim of one kind. T identifies
// a lane to the caller. It is not safe for concurrent use.
type ClaimQueue[T any] struct {
	waiting  []waitingClaim[T]
	workers  int
	byOutage bool // the next turn goes to the newest outage
}

type waitingClaim[T any] struct {
	QueuedClaim
	lane T
}

// Push adds a lane, and reports whether the caller must start another worker.
func (q *ClaimQueue[T]) Push(lane T, c QueuedClaim) bool {
	q.waiting = append(q.waiting, waitingClaim[T]{QueuedClaim: c, lane: lane})
	if q.workers == claimWorkers[c.Kind] {
		return false
	}
	q.workers++
	return true
}

// Crowded reports whether so many lanes are waiting that claims should be small.
func (q *ClaimQueue[T]) Crowded() bool { return len(q.waiting) >= crowdedQueue }

// Pop returns the next lane, or false if the worker must exit. Lanes go in the order of their
// arrival, except that every second probe is for the newest outage, which is the likeliest to end.
func (q *ClaimQueue[T]) Pop() (lane T, ok bool) {
	if len(q.waiting) == 0 {
		q.workers--
		return lane, false
	}
	if q.byOutage {
		q.byOutage = false
		return q.removeNewestOutage(), true
	}
	next := q.waiting[0]
	q.byOutage = next.Kind == ProbeClaim
	q.waiting[0] = waitingClaim[T]{}
	q.waiting = q.waiting[1:]
	return next.lane, true
}

func (q *ClaimQueue[T]) removeNewestOutage() T {
	newest := 0
	for i := range q.waiting {
		if q.waiting[i].outage.After(q.waiting[newest].outage) {
			newest = i
		}
	}
	lane := q.waiting[newest].lane
	q.waiting = slices.Delete(q.waiting, newest, newest+1)
	return lane
}

// ProbeBudget limits the rate of a node's probes. Successful probes are refunded, so many
// endpoints can recover at once. It is not safe for concurrent use.
type ProbeBudget struct {
	next time.Time // when the budget allows the next probe
}

// Wait returns the time until the budget allows a probe.
func (b *ProbeBudget) Wait(now time.Time) time.Duration { return b.next.Sub(now) }

// Charge takes a cost from the budget. A negative cost is a refund.
func (b *ProbeBudget) Charge(now time.Time, cost time.Duration) {
	if earliest := now.Add(-probeBurst); b.next.Before(earliest) {
		b.next = earliest
	}
	b.next = b.next.Add(cost)
}

// ProbeCost is the part of a node's budget that one probe takes, among this many nodes.
func ProbeCost(nodes int) time.Duration { return probeInterval * time.Duration(max(nodes, 1)) }
