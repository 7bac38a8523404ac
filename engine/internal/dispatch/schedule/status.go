package schedule

import (
	"iter"
	"time"

	"github.com/surehook/surehook"
)

// Policy returns the endpoint's current policy.
func (l *Lane) Policy() *Policy { return l.policy }

// LastBlock returns when the endpoint last kept the lane from sending.
func (l *Lane) LastBlock() LastBlock { return l.blocked }

// Stats returns the lane's state for users.
func (l *Lane) Stats(now time.Time) LaneStats {
	l.setNow(now)
	g := &l.gate
	s := LaneStats{Endpoint: l.policy.Endpoint, Queued: l.queue.rows(), InFlight: l.queue.running(),
		Breaker: g.breaker.State(now), Since: g.breaker.OpenedAt(), Adaptive: l.policy.adaptive}
	g.assignRole(new(l.node.Lease()))
	if g.role == roleSender {
		s.Limit = g.limiter.Limit()
	}
	if s.Breaker == "open" {
		s.Until = g.breaker.NextProbe(false)
	}
	b := &l.queue.first
	if b.idle() {
		b = &l.queue.retries
	}
	if reason, _ := g.check(b); reason != waitNoWork {
		s.Waiting = reason
	}
	return s
}

// Payloads yields the payload of each queued delivery.
func (l *Lane) Payloads() iter.Seq[Payload] {
	return func(yield func(Payload) bool) {
		var rows []Item
		for _, b := range l.queue.backlogs() {
			for _, it := range b.items {
				rows = appendRows(rows[:0], it)
				for i := range rows {
					if !yield(rows[i].Payload) {
						return
					}
				}
			}
		}
	}
}

// Sends reports whether this node sends to the endpoint at all.
func (l *Lane) Sends(now time.Time) bool {
	lease := l.node.Lease()
	return l.gate.maximum(&lease) > 0 && !l.gate.standingBy(now) && !l.gate.hold.faulted(now)
}

// Held reports whether the endpoint's deliveries are waiting in the store for a hold to be lifted.
func (l *Lane) Held() bool { return l.gate.hold.state == holdOn && l.policy.live }

// Busy reports whether the lane holds rows or expects the result of an action.
func (l *Lane) Busy() bool {
	switch {
	case l.queue.rows() > 0, l.queue.first.reserved > 0, l.queue.running() > 0:
		return true
	case l.state == laneEnding, l.gate.hold.pass != noPass:
		return true
	}
	return l.claimer.pending()
}

// Finished reports whether the endpoint is deleted and has no work left.
func (l *Lane) Finished() bool { return l.policy.Deleted && !l.Busy() && !l.queue.due() }

// Remembers reports whether a new lane would send sooner than this one.
func (l *Lane) Remembers(now time.Time) bool {
	if !l.policy.live {
		return false
	}
	g := &l.gate
	rateUsed := g.rate != nil && g.rate.TokensAt(now) < float64(g.rate.Burst())
	return rateUsed || g.breaker.Restricts(true) || g.standingBy(now)
}

// LaneStats is a snapshot of one endpoint's lane.
type LaneStats struct {
	Endpoint *surehook.Endpoint
	Queued   int       // deliveries queued in the lane
	InFlight int       // requests
	Breaker  string    // closed, open or half_open
	Since    time.Time // when the circuit breaker opened
	Until    time.Time // while the circuit breaker is open, the time of the next request

	Limit    int        // current concurrency limit on this node
	Adaptive bool       // Limit follows the receiver's capacity instead of a configured cap
	Waiting  WaitReason // why due deliveries are not being sent; empty if nothing delays them
}
