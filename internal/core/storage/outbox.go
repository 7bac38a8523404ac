package storage

import (
	"context"
	"fmt"
	"time"

	"github.com/surehook/surehook"
)

// Outbox holds the accepted events that await their fan-out.
type Outbox interface {
	// ReadOutbox returns the oldest events that are not deferred: at most limit, and a few
	// megabytes of data, but at least one event.
	ReadOutbox(ctx context.Context, limit int) ([]OutboxEvent, error)
	// DeferOutbox delays events that the store has refused. It skips an event that another
	// fan-out has deferred or deleted since it was read.
	DeferOutbox(ctx context.Context, events []Deferral) error
	// CountRefusedEvents counts the events that stay in the outbox because they are refused.
	CountRefusedEvents(ctx context.Context) (RefusedEvents, error)
}

// OutboxEvent is an event that awaits its fan-out.
type OutboxEvent struct {
	ID      int64
	Event   *surehook.Event
	NotFor  []int64 // the endpoints that were created after the event was accepted
	Refused int     // how often the store has refused it

	// Unchecked means that a caller's transaction wrote it, so the engine's rules have not been applied.
	Unchecked bool
}

// Deferral delays an event in the outbox.
type Deferral struct {
	ID      int64
	Refused int // as it was read in the OutboxEvent
	Wait    time.Duration
}

// RefusedEvents describes the events that stay in the outbox because they are refused.
type RefusedEvents struct {
	Count         int
	WithoutTenant int // those of Count that have no tenant, and are not marked as the platform's
}

// KeptError is the cause of the Conflict with which Append refuses an outbox event whose ID
// another event has taken. The store has kept the event under a new ID.
type KeptError struct {
	ID          string
	DeadLetters int
}

func (e *KeptError) Error() string {
	return fmt.Sprintf("it is kept as %s, with %d dead letters", e.ID, e.DeadLetters)
}
