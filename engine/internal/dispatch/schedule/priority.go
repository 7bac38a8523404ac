package schedule

import (
	"slices"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

// A delivery that a person has retried takes the lane's next request. It ignores what the
// lane has inferred about the receiver: the circuit breaker and the adaptive limit. It obeys
// the endpoint's settings, Retry-After and the node's capacity.
//
// If the lane holds the row, it moves to the front of its backlog. Otherwise the lane claims
// it by its event, and starts no other request until that claim has ended.

func (l *Lane) prioritize(e Prioritized) {
	q := &l.queue
	switch {
	case !l.policy.live, q.promote(e.Event), slices.Contains(q.toClaim, e.Event):
	case e.Claimable, l.claimer.running != nil: // the running claim may have taken the row
		q.toClaim = append(q.toClaim, e.Event)
	}
	l.advanceIfWaiting()
}

// PriorityWait returns why a priority delivery could not start now, or "" if it could.
// until is zero if no time ends the wait.
func (l *Lane) PriorityWait(now time.Time) (reason WaitReason, until time.Time) {
	l.setNow(now)
	g := &l.gate
	g.assignRole(new(l.node.Lease()))
	switch {
	case g.role != roleSender:
		return "", time.Time{}
	case g.paused(now):
		return g.pauseReason, g.pausedUntil
	case !g.belowCap():
		return WaitConcurrency, time.Time{}
	}
	return "", time.Time{}
}

// promote gives priority to a queued row, and reports whether there is one.
func (q *queue) promote(event int64) bool {
	for _, b := range q.backlogs() {
		i := slices.IndexFunc(b.items, func(it Item) bool { return it.EventKey == event })
		if i < 0 {
			continue
		}
		if !b.items[i].priority {
			it := b.remove(i)
			it.priority = true
			b.addFirst(it)
		}
		return true
	}
	return false
}

// prioritySelection claims the next row in toClaim. Any class would do, but the claim's
// result also updates what is known about that class in the store.
func (q *queue) prioritySelection() storage.ClaimSelection {
	return storage.ClaimSelection{Class: storage.Retries, Event: q.toClaim[0], Limit: 1, MaxBytes: 1}
}

// promoteClaimed follows a claim. The row of requested is not claimed again: if the claim
// missed it, another node has it, or it is not due.
func (q *queue) promoteClaimed(requested int64) {
	q.toClaim = slices.DeleteFunc(q.toClaim, func(event int64) bool { return q.promote(event) || event == requested })
}

// nextBacklog returns the backlog whose row may start now, or nil.
func (g *gate) nextBacklog() *backlog {
	for _, b := range g.queue.backlogs() {
		if !b.hasPriority() {
			continue
		}
		if g.mayStart(b) {
			return b
		}
		return nil
	}
	if len(g.queue.toClaim) > 0 {
		return nil
	}
	return g.choose(g.mayStart(&g.queue.first), g.mayStart(&g.queue.retries))
}

func (g *gate) belowCap() bool { return g.queue.running() < g.limiter.Maximum() }

func lacksPriority(it *Item) bool { return !it.priority }
