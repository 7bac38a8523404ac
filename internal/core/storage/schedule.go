package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// Schedule is a store that honors surehook.Event.DeliverAt.
type Schedule interface {
	// Allow returns an error while a node that would ignore DeliverAt is running.
	Allow(ctx context.Context) error
	// Cancel marks an event as canceled, removes its deliveries, and returns its CanceledAt.
	// Repeating it changes nothing. It fails with Conflict if the event's time has come.
	Cancel(ctx context.Context, event int64, a *surehook.AuditEntry) (time.Time, error)
	// NextArrival returns when an inbox gets its next scheduled event, or zero if it has none.
	NextArrival(ctx context.Context, inbox int64) (time.Time, error)
}

// RequireSchedule returns Schedule, or an error for a custom store.
func (c *Capabilities) RequireSchedule() (Schedule, error) {
	if c.Schedule == nil {
		return nil, surehook.Invalid("deliver_at", "requires the SQLite or PostgreSQL store")
	}
	return c.Schedule, nil
}

// ErrCanceled refuses to replay or resend a canceled event.
var ErrCanceled error = surehook.Errorf(surehook.Conflict, "the event was canceled")
