package storage

import (
	"context"
	"time"
)

// PayloadExpiry finds the messages that have outlived their surehook.Message.RetentionHours.
type PayloadExpiry interface {
	// ExpiredPayloads returns the next payloads whose period ended by now, in the order of their End and
	// Event: as many as one transaction should erase. Start with the zero value for after, and
	// continue with the last result until there is none.
	ExpiredPayloads(ctx context.Context, now time.Time, after ExpiredPayload) ([]ExpiredPayload, error)
}

// ExpiredPayload is a message that still has its payload after the end of its period.
type ExpiredPayload struct {
	Event           int64
	OccurredAt, End time.Time
	Pending         []int64 // the endpoints at which it has a pending delivery
}
