package schedule

import (
	"time"

	"github.com/surehook/surehook/engine/internal/dispatch/fairshare"
	"github.com/surehook/surehook/internal/core/storage"
)

// Node is the state and capacity that a lane shares with the node's other lanes. A
// decision needs these results at once, so they are calls instead of events. No method
// may block or call the lane.
type Node interface {
	Phase() Phase
	Lease() storage.Lease
	// Generation returns the storage.Lease.Generation in which the endpoints were loaded.
	Generation() int64
	// StoreNow returns the time by the store's clock, which decides what is due.
	StoreNow() time.Time
	// RecorderLate reports whether outcomes have waited too long to be stored.
	RecorderLate(now time.Time) bool
	// ClaimsCrowded is ClaimQueue.Crowded for the queue of UnprovenClaim.
	ClaimsCrowded() bool

	Memory() Memory
	// Dequeued takes a payload that has left the lane's queue out of Memory.Queued.
	Dequeued(Payload)

	// Acquire returns the capacity for one request. Otherwise it returns WaitCapacity or
	// WaitMemory, and a Granted event follows.
	Acquire(fairshare.Need) (Grant, WaitReason)
	// Return gives back a grant that was not used.
	Return(Grant)
	// ReserveConnection takes a token from the ConnectionBudget, and returns when it is valid.
	ReserveConnection(now time.Time) time.Time

	// Random returns a number in [0, 1).
	Random() float64
}

// Grant is a part of the node's capacity.
type Grant interface {
	// Covers reports whether the grant is sufficient for a request of this size.
	Covers(bytes int) bool
}

// Phase is a stage in the life of a node.
type Phase int

// The phases, in order.
const (
	Starting Phase = iota // endpoints are being loaded
	Running
	Draining // no new work may start
)

// env is what all parts of a lane read and write during a step.
type env struct {
	node     Node
	policy   *Policy
	now      time.Time
	storeNow time.Time // zero until the step needs it
	actions  Actions
	timer    time.Time // when TimerFired is expected; zero if it is not
}

func (e *env) setNow(now time.Time) {
	e.now = now
	e.storeNow = time.Time{}
}

// storeTime returns the time of the step by the store's clock.
func (e *env) storeTime() time.Time {
	if e.storeNow.IsZero() {
		e.storeNow = e.node.StoreNow()
	}
	return e.storeNow
}

// local converts a time from the store's clock to the lane's. The two clocks may be any
// distance apart, so a stored time must be converted before it is compared with now.
func (e *env) local(stored time.Time) time.Time { return e.now.Add(stored.Sub(e.storeTime())) }

func (e *env) draining() bool { return e.node.Phase() == Draining }

// wake makes sure that the lane gets a TimerFired no later than t. It ignores a zero t.
func (e *env) wake(t time.Time) {
	switch {
	case t.IsZero():
	case !e.timer.IsZero() && !t.Before(e.timer):
	case e.draining():
	default:
		e.timer = t
		e.actions.WakeAt = t
	}
}
