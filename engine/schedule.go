package engine

import (
	"context"
	"fmt"
	"time"

	"github.com/surehook/surehook"
)

// minArrivalWait keeps a reader from spinning while the store's clock is behind this node's.
const minArrivalWait = 100 * time.Millisecond

// CancelEvent cancels a tenant's scheduled event, and returns it without its data. The
// tenant of a platform event is "". Canceling it again changes nothing. The error has the code
// Conflict if the event was not scheduled or its time has come; otherwise it is never delivered.
func (e *Engine) CancelEvent(ctx context.Context, tenant, id string, by Actor) (*surehook.Event, error) {
	schedule, err := e.caps.RequireSchedule()
	if err != nil {
		return nil, err
	}
	ev, err := e.store.Event(ctx, &tenant, id)
	if err != nil {
		return nil, fmt.Errorf("reading the event: %w", err)
	}
	ev.Data = nil
	ev.CanceledAt, err = schedule.Cancel(ctx, ev.Key, e.audit(by, "event.cancel", ev.ID, ev.Tenant, ""))
	if err != nil {
		return nil, fmt.Errorf("canceling the event: %w", err)
	}
	return ev, nil
}

// scheduleGuard asks the store at most once per call of Enqueue whether it takes scheduled events.
type scheduleGuard struct {
	asked bool
	err   error
}

func (g *scheduleGuard) check(ctx context.Context, e *Engine, ev *surehook.Event) error {
	if ev.DeliverAt.IsZero() {
		return nil
	}
	schedule, err := e.caps.RequireSchedule()
	if err != nil {
		return err
	}
	if !g.asked {
		g.asked = true
		g.err = schedule.Allow(ctx)
	}
	return g.err
}

// nextArrival returns a channel that receives when an inbox's next scheduled event is
// due. It is nil if there is none.
func (e *Engine) nextArrival(ctx context.Context, inbox int64) (<-chan time.Time, error) {
	var due <-chan time.Time
	if e.caps.Schedule == nil {
		return due, nil
	}
	next, err := e.caps.Schedule.NextArrival(ctx, inbox)
	if err != nil {
		return nil, fmt.Errorf("finding the next scheduled event: %w", err)
	}
	if !next.IsZero() {
		due = time.After(max(next.Sub(e.now()), minArrivalWait))
	}
	return due, nil
}
