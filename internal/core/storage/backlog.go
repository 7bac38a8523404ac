package storage

import (
	"context"
	"time"
)

// Backlog finds the deliveries that are not being sent.
type Backlog interface {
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
