package storage

import (
	"context"
	"time"
)

// Backlog measures the deliveries that have had no attempt since they were published or replayed.
type Backlog interface {
	// OldestUnsent returns since when the oldest of them has been ready, or the zero time. It
	// includes deliveries that a node has queued, and those that wait for their turn in a sequence.
	// It leaves out inboxes, held deliveries, and those that are scheduled for later.
	OldestUnsent(ctx context.Context) (time.Time, error)
}
