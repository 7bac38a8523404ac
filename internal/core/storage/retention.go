package storage

import (
	"context"
	"time"
)

// Retention deletes old events.
type Retention interface {
	// Prune deletes some of the events that were accepted before the cutoff, oldest first, with their IDs,
	// attempts and dead letters. One call deletes about Limit events, or a whole day if the store
	// partitions by day.
	//
	// Pending deliveries of these events end with event_unavailable. An event with a delivery in flight
	// stays until that attempt ends. A scheduled event counts as accepted at its DeliverAt.
	//
	// Events of a tenant with EventsDays are kept for that many days instead. A day that has such events
	// is not dropped as a whole; its other events are deleted one by one.
	//
	// Prune also deletes an outbox row that the store has been refusing since before the cutoff, and
	// records this in the audit log. Other outbox rows stay, because they are not events yet.
	Prune(ctx context.Context, r PruneRequest) (Pruned, error)
	// PruneTenant is Prune for one tenant. It deletes at most Limit events.
	PruneTenant(ctx context.Context, tenant string, r PruneRequest) (Pruned, error)
}

// PruneRequest is a call of Retention.Prune or PruneTenant.
type PruneRequest struct {
	Before time.Time // the cutoff
	Limit  int
	// ClockStepped reports whether the clock has stepped since the cutoff was computed. A new
	// event may then be dated before the cutoff. SQLite calls it inside the transaction. If
	// it is set, PostgreSQL compares the cutoff with the database's clock instead.
	ClockStepped func() bool
	// KeepFrom and KeepTo, if set, make Prune on PostgreSQL leave out the days between them.
	KeepFrom, KeepTo time.Time
}

// Outdated is ClockStepped, or false if ClockStepped is nil.
func (r PruneRequest) Outdated() bool {
	return r.ClockStepped != nil && r.ClockStepped()
}

// Pruned is the result of a PruneRequest. With an error, it has the work that was committed before it.
type Pruned struct {
	Events  int64
	More    bool          // another call would find work
	Expired map[int64]int // the number of pending deliveries that were ended, by endpoint
}

// TimeCorrection describes events that were really accepted within a period, whatever
// times they have. A store works through them from the newest, and updates Last and Next.
type TimeCorrection struct {
	After, Last         int64 // the keys above After, up to and including Last
	NotBefore, NotAfter time.Time
	// Next replaces a time outside the period. It is the time of the following event, so
	// times stay in order and no event becomes older than it is.
	Next time.Time
}

// Timestamps corrects times that were stored while the store's clock was wrong.
type Timestamps interface {
	// CorrectTimes takes one bounded step. The correction is complete when Last reaches After.
	CorrectTimes(ctx context.Context, c *TimeCorrection) error
	// LimitBisection gives the store a function that returns the last key whose time is known
	// to be in order. A search by time examines every later event.
	LimitBisection(orderedUpTo func() int64)
}
