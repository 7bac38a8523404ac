package engine

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/fanout"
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

// scheduledLetters passes visit the keys of the scheduled events that a replay of missed events
// includes although they were accepted before req.AcceptedSince: their time came later, and
// their deliveries failed. last is the key of the last event that was accepted before then.
func (e *Engine) scheduledLetters(ctx context.Context, ep *surehook.Endpoint, req ReplayRequest, last int64, visit func([]int64) error) error {
	if req.Status != "missed" {
		return nil
	}
	filter := e.replayFilter(ep, req)
	filter.Status = "dead"
	for after := int64(0); after < last; {
		page, err := e.store.Replayable(ctx, ep.Key, filter, after, scanStep)
		if err != nil {
			return err
		}
		after = last
		if len(page) == scanStep {
			after = page[scanStep-1].Key
		}
		keys, err := e.replayKeys(ctx, ep, req, slices.DeleteFunc(page, func(ev *surehook.Event) bool {
			return ev.Key > last || ev.DeliverAt.Before(req.AcceptedSince.Truncate(time.Millisecond))
		}))
		if err != nil {
			return err
		}
		if err := visit(keys); err != nil {
			return err
		}
	}
	return nil
}

// wantsInRange is wants for a replay of a time range. A scheduled event meets the filter
// when it is due: a count of matches would reveal its data before then.
func (e *Engine) wantsInRange(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event) (bool, error) {
	if ev.ScheduleStatus(e.storeNow()) == surehook.Scheduled {
		return fanout.Wants(ep, ev), nil
	}
	return e.wants(ctx, ep, ev)
}

// replayKeys returns the keys of the events that a replay queues.
func (e *Engine) replayKeys(ctx context.Context, ep *surehook.Endpoint, req ReplayRequest, events []*surehook.Event) ([]int64, error) {
	var keys []int64
	for _, ev := range events {
		if !ofPartner(req.Partner, ev) {
			continue
		}
		wanted, err := e.wantsInRange(ctx, ep, ev)
		if err != nil {
			return nil, err
		}
		if !wanted {
			continue
		}
		if err := req.permit(ev.Type); err != nil {
			return nil, err
		}
		keys = append(keys, ev.Key)
	}
	return keys, nil
}

// queueScheduledLetters starts a background replay with the events before its cursor.
func (e *Engine) queueScheduledLetters(ctx context.Context, ep *surehook.Endpoint, req ReplayRequest, r *surehook.Replay) error {
	req.Permit = nil // as in the rest of the job
	return e.scheduledLetters(ctx, ep, req, r.Cursor, func(keys []int64) error {
		if len(keys) == 0 {
			return nil
		}
		receipt, err := e.replay(ctx, ep, keys, nil)
		r.Scanned += int64(len(keys))
		r.Queued += int64(receipt.Queued)
		return err
	})
}
