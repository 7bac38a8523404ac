package engine

import (
	"context"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/intake"
)

// Receipt is the result of publishing one event.
type Receipt struct {
	ID         string
	Duplicate  bool // an event with this ID and content was stored before
	Deliveries int  // endpoints that will receive it; 0 (unknown) for a duplicate, or behind its owner's events in the outbox
	Err        error

	// A duplicate keeps the schedule of the stored event, which these describe.
	DeliverAt time.Time
	Status    surehook.ScheduleStatus
}

// Publish stores one event and delivers it. Type and Data are required, and an empty ID is
// generated. If it returns no error, the event is committed. With a future DeliverAt, it is
// delivered at that time, unless CancelEvent is called first. If its type validates events,
// Data must match the type's schema.
func (e *Engine) Publish(ctx context.Context, ev surehook.Event) (Receipt, error) {
	rs, err := e.publisher.Enqueue(ctx, ev)
	if err != nil {
		return Receipt{}, err
	}
	return rs[0], rs[0].Err
}

// Enqueue stores events and delivers them. Each is accepted or refused separately
// (Receipt.Err). The accepted events share a transaction, or several if they have thousands
// of deliveries. An error means that none was accepted. If Enqueue or a receipt reports the
// code store_unavailable, the result is unknown, and publishing the same IDs again is safe.
func (e *Engine) Enqueue(ctx context.Context, events ...surehook.Event) ([]Receipt, error) {
	return e.publisher.Enqueue(ctx, events...)
}

// EnqueueValidated is Enqueue for a caller that has applied the types' schemas itself.
func (e *Engine) EnqueueValidated(ctx context.Context, events ...surehook.Event) ([]Receipt, error) {
	return e.publisher.enqueue(ctx, alreadyValidated, intake.Mode{}, events)
}

// EnqueueFromSource is EnqueueValidated for events that a refusal would lose, so no quota applies.
// With noWait, an event whose rows another database session has locked fails after a short wait.
func (e *Engine) EnqueueFromSource(ctx context.Context, noWait bool, events ...surehook.Event) ([]Receipt, error) {
	return e.publisher.enqueue(ctx, alreadyValidated, intake.Mode{NoQuota: true, NoWait: noWait}, events)
}

// EnqueueObserved is Enqueue for events that Surehook has built itself, and that a refusal would
// lose. No quota applies, an event without a tenant is the platform's, and one that its type's
// schema rejects is stored with failed deliveries.
func (e *Engine) EnqueueObserved(ctx context.Context, events ...surehook.Event) ([]Receipt, error) {
	events = slices.Clone(events)
	for i := range events {
		events[i].Platform = events[i].Tenant == ""
	}
	return e.publisher.enqueue(ctx, failInvalid, intake.Mode{NoQuota: true}, events)
}

// CheckEvent returns the error with which Enqueue would refuse an event's content. It stores
// nothing, and checks neither the schema, quotas nor whether the ID is in use.
func (e *Engine) CheckEvent(ctx context.Context, ev surehook.Event) error {
	return e.publisher.CheckEvent(ctx, ev)
}

// CancelEvent cancels a tenant's scheduled event, and returns it without its data. The
// tenant of a platform event is "". Canceling it again changes nothing. The error has the code
// Conflict if the event was not scheduled or its time has come; otherwise it is never delivered.
func (e *Engine) CancelEvent(ctx context.Context, tenant, id string, by Actor) (*surehook.Event, error) {
	return e.publisher.CancelEvent(ctx, tenant, id, by)
}

// Matching counts the endpoints that would receive an event now, among those that sees accepts.
// It does not look up uids in WebhookIDs.
func (e *Engine) Matching(ev surehook.Event, sees func(*surehook.Endpoint) bool) int {
	return e.publisher.Matching(ev, sees)
}

// Subscribed reports whether an endpoint of an event's tenant subscribes to its type and subjects.
func (e *Engine) Subscribed(ev *surehook.Event) bool { return e.publisher.Subscribed(ev) }

// MaxEventBytes returns the size limit of an event's data.
func (e *Engine) MaxEventBytes() int { return e.opt.MaxEventBytes }

// HandoffsLost counts the events that Options.Handoff did not receive, or failed on.
func (e *Engine) HandoffsLost() int64 {
	return e.handoff.Lost()
}
