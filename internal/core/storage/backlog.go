package storage

import (
	"context"
	"time"
)

// Backlog counts the deliveries that are not being sent.
type Backlog interface {
	// PendingCount counts all pending deliveries.
	PendingCount(ctx context.Context) (PendingCount, error)
	// WaitingDeliveries counts up to limit of an endpoint's unclaimed deliveries.
	WaitingDeliveries(ctx context.Context, endpoint int64, limit int) (Waiting, error)
	// OldestUnsent looks at the deliveries that have had no attempt since they were published or
	// replayed, and returns since when the oldest has been ready, or the zero time. It includes
	// deliveries that a node has queued, and those that wait for their turn in a sequence.
	// It leaves out inboxes, held deliveries, and those that are scheduled for later.
	OldestUnsent(ctx context.Context) (time.Time, error)
	// RepairCounters resets the negative attempt counters of an endpoint's deliveries that are
	// due by a time. No claim finds such a delivery, so it would wait forever.
	RepairCounters(ctx context.Context, endpoint int64, due time.Time) (repaired bool, err error)
}

// Delay is the time that one delivery took, from when its event was accepted or scheduled for.
type Delay struct {
	At    time.Time // of the receiver's response
	Delay time.Duration
}

// PendingCount counts pending deliveries by state.
type PendingCount struct {
	Owned, Due, Waiting int64
	// Held counts the due deliveries that are not in Due: in a paused installation, or to an
	// endpoint that is paused or untested, or whose tenant or partner is suspended.
	Held      int64
	OldestDue time.Time // zero if none is due
}

// Waiting summarizes an endpoint's unclaimed deliveries.
type Waiting struct {
	Deliveries int
	Next       time.Time // the earliest due time, or zero
}
