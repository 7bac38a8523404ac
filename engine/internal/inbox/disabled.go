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
	keys, err := t.Store.DueWhileDisabled(ctx)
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
	t.buryMissed(ctx, ep, until, false)
}

// buryMissed passes noWait to each of its writes; see storage.Locked.
func (t *Trimmer) buryMissed(ctx context.Context, ep *surehook.Endpoint, until time.Time, noWait bool) {
	if !refusesArrivals(ep) {
		return
	}
	if err := t.buryArrivals(ctx, ep, until, noWait); err != nil {
		t.Log.Warn("cannot move a disabled endpoint's scheduled events to the dead letters", "webhook_id", ep.ID, "error", err)
	}
}

func (t *Trimmer) buryArrivals(ctx context.Context, ep *surehook.Endpoint, until time.Time, noWait bool) (err error) {
	// Record ends only rows that have a number. Without limits, Trim does nothing but assign them.
	numbering := storage.TrimRequest{Inbox: ep.Inbox, Bound: &storage.InboxBound{}, Code: surehook.InboxFull, Limit: trimStep, NoWait: noWait}
	for more := true; more; {
		if _, more, err = t.Store.TrimInbox(ctx, numbering); err != nil {
			return err
		}
	}
	for more := true; more; {
		rows, err := t.Store.Arrivals(ctx, ep.Key, ep.UpdatedAt, until, trimStep)
		if err != nil {
			return err
		}
		if len(rows) == 0 {
			return nil
		}
		outcomes := make([]storage.Outcome, len(rows))
		for i, d := range rows {
			outcomes[i] = t.Removal(ep, storage.InboxItem{Delivery: d, Event: &surehook.Event{}}, DisabledPlan)
		}
		if _, err := t.Store.Record(ctx, storage.RecordRequest{Outcomes: outcomes, NoWait: noWait}); err != nil {
			return err
		}
		t.Ended(surehook.EndpointDisabled, len(rows))
		more = len(rows) == trimStep
	}
	return nil
}

// Removal returns the outcome that takes an item out of its inbox: it is skipped or
// becomes a dead letter, as the plan says.
func (t *Trimmer) Removal(ep *surehook.Endpoint, it storage.InboxItem, plan expr.Plan) storage.Outcome {
	if plan.Skip {
		return storage.Outcome{Delivery: it.Delivery, Decision: surehook.DecisionSkip}
	}
	a := t.NewAttempt(it.Delivery)
	a.Status, a.Code, a.Error = surehook.AttemptDead, plan.Code, plan.Reason
	a.EventID, a.EventType, a.EventTenant, a.EndpointID = it.Event.ID, it.Event.Type, it.Event.Tenant, ep.ID
	return storage.Outcome{Delivery: it.Delivery, Decision: surehook.DecisionFail, Attempt: a, Version: ep.Version}
}
