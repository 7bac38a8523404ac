package engine

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/expr"
)

// A disabled pull endpoint keeps its inbox, but a scheduled event whose time comes meanwhile
// becomes a dead letter. No lane watches such an endpoint, so the rule is applied when the
// inbox is read, when the endpoint changes, and periodically.

var disabledPlan = expr.Plan{Code: surehook.EndpointDisabled}

// refusesArrivals reports whether an endpoint is a disabled pull endpoint. Sessions and
// sentinels have their own rules for their end.
func refusesArrivals(ep *surehook.Endpoint) bool {
	return ep.Pulled() && ep.Sentinel == nil && ep.DisabledReason == surehook.ReasonManual
}

// missedArrival reports whether an event that is due came too late for an inbox. UpdatedAt
// can stand for the time of disabling, because each change buries the arrivals before it.
func missedArrival(ep *surehook.Endpoint, ev *surehook.Event) bool {
	return ev.DeliverAt.After(ep.UpdatedAt) && refusesArrivals(ep)
}

// sweepDisabledInboxes buries the missed arrivals of inboxes that nobody reads.
func (e *Engine) sweepDisabledInboxes(ctx context.Context) error {
	if e.caps.Schedule == nil {
		return nil
	}
	keys, err := e.caps.Schedule.DueWhileDisabled(ctx)
	for _, key := range keys {
		if ep := e.index.Endpoint(key); ep != nil {
			e.buryMissedArrivals(ctx, ep, e.storeNow().Add(clockSlack))
		}
	}
	return err
}

// buryMissedArrivals applies missedArrival to the events that were due until a time. After
// a failure they stay in the inbox.
func (e *Engine) buryMissedArrivals(ctx context.Context, ep *surehook.Endpoint, until time.Time) {
	if e.caps.Schedule == nil || !refusesArrivals(ep) {
		return
	}
	if err := e.buryArrivals(ctx, ep, until); err != nil {
		e.log.Warn("cannot move a disabled endpoint's scheduled events to the dead letters", "webhook_id", ep.ID, "error", err)
	}
}

func (e *Engine) buryArrivals(ctx context.Context, ep *surehook.Endpoint, until time.Time) (err error) {
	// Record ends only rows that have a number. Without limits, Trim does nothing but assign them.
	for more := true; more; {
		if _, more, err = e.store.Trim(ctx, ep.Inbox, &surehook.InboxBound{}, surehook.InboxFull, trimStep); err != nil {
			return err
		}
	}
	for more := true; more; {
		rows, err := e.caps.Schedule.Arrivals(ctx, ep.Key, ep.UpdatedAt, until, trimStep)
		if err != nil {
			return err
		}
		if len(rows) == 0 {
			return nil
		}
		outcomes := make([]surehook.Outcome, len(rows))
		for i, d := range rows {
			outcomes[i] = e.removal(ep, surehook.Item{Delivery: d, Event: &surehook.Event{}}, disabledPlan)
		}
		if _, err := e.store.Record(ctx, outcomes, nil); err != nil {
			return err
		}
		if e.opt.Ended != nil {
			e.opt.Ended(surehook.EndpointDisabled, len(rows))
		}
		more = len(rows) == trimStep
	}
	return nil
}
