package inbox

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/core/storage"
)

// A disabled pull endpoint keeps its inbox, but a scheduled event that becomes due meanwhile
// becomes a dead letter. No lane watches such an endpoint, so the rule is applied when the
// inbox is read, when the endpoint changes, and periodically.

// DisabledPlan is the reason for removing a missed arrival.
var DisabledPlan = expr.Plan{Code: surehook.EndpointDisabled}

// refusesArrivals reports whether an endpoint is a disabled pull endpoint. Sessions and
// sentinels have their own rules for their end.
func refusesArrivals(ep *surehook.Endpoint) bool {
	return ep.Pulled() && ep.Sentinel == nil && ep.DisabledReason == surehook.ReasonManual
}

// MissedArrival reports whether an event that is due came too late for an inbox. UpdatedAt
// can stand for the time of disabling, because each change buries the arrivals before it.
func MissedArrival(ep *surehook.Endpoint, ev *surehook.Event) bool {
	return ev.DeliverAt.After(ep.UpdatedAt) && refusesArrivals(ep)
}

// SweepDisabled buries the missed arrivals of inboxes that nobody reads.
func (t *Trimmer) SweepDisabled(ctx context.Context) error {
	if t.Schedule == nil {
		return nil
	}
	keys, err := t.Schedule.DueWhileDisabled(ctx)
	for _, key := range keys {
		if ep := t.Index.Endpoint(key); ep != nil {
			t.BuryMissedArrivals(ctx, ep, t.StoreNow().Add(clockSlack))
		}
	}
	return err
}

// BuryMissedArrivals applies MissedArrival to the events that were due until a time. After
// a failure they stay in the inbox.
func (t *Trimmer) BuryMissedArrivals(ctx context.Context, ep *surehook.Endpoint, until time.Time) {
	if t.Schedule == nil || !refusesArrivals(ep) {
		return
	}
	if err := t.buryArrivals(ctx, ep, until); err != nil {
		t.Log.Warn("cannot move a disabled endpoint's scheduled events to the dead letters", "webhook_id", ep.ID, "error", err)
	}
}

func (t *Trimmer) buryArrivals(ctx context.Context, ep *surehook.Endpoint, until time.Time) (err error) {
	// Record ends only rows that have a number. Without limits, Trim does nothing but assign them.
	for more := true; more; {
		if _, more, err = t.Store.Trim(ctx, ep.Inbox, &surehook.InboxBound{}, surehook.InboxFull, trimStep); err != nil {
			return err
		}
	}
	for more := true; more; {
		rows, err := t.Schedule.Arrivals(ctx, ep.Key, ep.UpdatedAt, until, trimStep)
		if err != nil {
			return err
		}
		if len(rows) == 0 {
			return nil
		}
		outcomes := make([]surehook.Outcome, len(rows))
		for i, d := range rows {
			outcomes[i] = t.Removal(ep, surehook.Item{Delivery: d, Event: &surehook.Event{}}, DisabledPlan)
		}
		if err := storage.Guard(t.Store).RecordPulled(ctx, outcomes); err != nil {
			return err
		}
		t.Ended(surehook.EndpointDisabled, len(rows))
		more = len(rows) == trimStep
	}
	return nil
}

// Removal returns the outcome that takes an item out of its inbox: it is skipped or
// becomes a dead letter, as the plan says.
func (t *Trimmer) Removal(ep *surehook.Endpoint, it surehook.Item, plan expr.Plan) surehook.Outcome {
	if plan.Skip {
		return surehook.Outcome{Delivery: it.Delivery, Decision: surehook.Skip}
	}
	a := t.NewAttempt(it.Delivery)
	a.Status, a.Code, a.Error = surehook.AttemptDead, plan.Code, plan.Reason
	a.EventID, a.EventType, a.EventTenant, a.EndpointID = it.Event.ID, it.Event.Type, it.Event.Tenant, ep.ID
	return surehook.Outcome{Delivery: it.Delivery, Decision: surehook.Bury, Attempt: a, Version: ep.Version}
}
