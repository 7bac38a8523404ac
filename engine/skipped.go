package engine

import (
	"context"
	"time"
)

// Skipped describes the events that an endpoint's last outage left undelivered.
// A replay with status "missed" from Since and AcceptedSince delivers them.
type Skipped struct {
	Events int  // accepted while the endpoint was disabled
	More   bool // counting stopped at 10,000 events or after 2 s
	Since  time.Time

	// Failed counts the other events, whose deliveries became dead letters in the outage.
	Failed int
	// AcceptedSince is set if an event was scheduled, or occurred long before it was accepted. It keeps
	// events from before the outage out of the replay. It is also set with More, and
	// then replaces Since, because uncounted events may have occurred at any time.
	AcceptedSince time.Time
}

// Skipped counts the replayable events that an endpoint's last outage left undelivered.
// The outage starts at the last successful delivery before the endpoint was last disabled,
// so it can include several disabled periods and the failures around them.
func (e *Engine) Skipped(ctx context.Context, id string) (Skipped, error) {
	return e.replayer.Skipped(ctx, id)
}
