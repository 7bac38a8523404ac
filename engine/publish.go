package engine

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/intake"
)

// Receipt says what became of a published event.
type Receipt struct {
	ID         string
	Duplicate  bool // the id was there already, with the same content
	Deliveries int  // endpoints that will get it; unknown (0) for a duplicate, and for one that waits in the outbox behind others of its owner
	Err        error

	// A duplicate keeps the schedule of the stored event, which these describe.
	DeliverAt time.Time
	Status    surehook.ScheduleStatus
}

// Publish stores one event and delivers it. Type and Data are required; an empty
// ID is made. When it returns without an error the event is on the disk. With a
// future DeliverAt it is delivered at that time, unless CancelEvent is called first.
func (e *Engine) Publish(ctx context.Context, ev surehook.Event) (Receipt, error) {
	rs, err := e.publisher.Enqueue(ctx, ev)
	if err != nil {
		return Receipt{}, err
	}
	return rs[0], rs[0].Err
}

// Matching counts the endpoints that an event is for now, among those that sees
// accepts.
func (e *Engine) Matching(ev surehook.Event, sees func(*surehook.Endpoint) bool) int {
	return e.publisher.Matching(ev, sees)
}

// Enqueue stores events and delivers them. Each is accepted or refused by itself
// (Receipt.Err); those that are accepted share a transaction, or several if their
// deliveries are many thousands. An error means that none was accepted. With code
// store_unavailable, of Enqueue or of a receipt, that isn't known: publishing
// again with the same ids is safe.
func (e *Engine) Enqueue(ctx context.Context, events ...surehook.Event) ([]Receipt, error) {
	return e.publisher.Enqueue(ctx, events...)
}

// CheckEvent returns the error with which Enqueue would refuse an event's content. It stores
// nothing, and checks neither quotas nor whether the ID is in use.
func (e *Engine) CheckEvent(ctx context.Context, ev surehook.Event) error {
	return e.rules.Accept(ctx, &ev, e.now(), &intake.ScheduleGuard{})
}
