package engine

import (
	"context"
	"fmt"

	"github.com/surehook/surehook"
)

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
	ev.Headers = nil
	ev.CanceledAt, err = schedule.Cancel(ctx, ev.Key, e.audit(by, "event.cancel", ev.ID, ev.Tenant, ""))
	if err != nil {
		return nil, fmt.Errorf("canceling the event: %w", err)
	}
	return ev, nil
}

// describeDuplicates adds the stored schedule to the receipts of duplicates. The receipt of
// stored[i] is receipts[where[i]].
func (e *Engine) describeDuplicates(ctx context.Context, stored []surehook.Appended, receipts []Receipt, where []int) {
	var keys []int64
	for i := range stored {
		if stored[i].Duplicate {
			keys = append(keys, stored[i].EventKey)
		}
	}
	if len(keys) == 0 || e.caps.Schedule == nil {
		return
	}
	scheduled, err := e.caps.Schedule.Times(ctx, keys)
	for i := range stored {
		r := &receipts[where[i]]
		switch {
		case !r.Duplicate:
		case err != nil: // without its schedule, a canceled event would look accepted
			*r = Receipt{ID: r.ID, Err: fmt.Errorf("reading the schedule of a duplicate: %w", err)}
		default:
			ev := scheduled[stored[i].EventKey]
			r.DeliverAt = ev.DeliverAt
			r.Status = ev.ScheduleStatus(e.storeNow())
		}
	}
}
