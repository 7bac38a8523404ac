package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// Schedule manages the events that have a surehook.Event.DeliverAt.
type Schedule interface {
	// CancelEvent marks an event as canceled, removes its deliveries, and returns its CanceledAt.
	// Repeating it changes nothing. It fails with Conflict if the event's time has come.
	CancelEvent(ctx context.Context, event int64, a *surehook.AuditEntry) (time.Time, error)
	// NextArrival returns when an inbox gets its next scheduled event, or zero if it has none.
	NextArrival(ctx context.Context, inbox int64) (time.Time, error)
	// ScheduledTimes returns those of the events that were scheduled, by key, with only DeliverAt and CanceledAt set.
	ScheduledTimes(ctx context.Context, events []int64) (map[int64]surehook.Event, error)
	// WaitingUnscheduled is Backlog.WaitingDeliveries without the events whose time has not come.
	WaitingUnscheduled(ctx context.Context, endpoint int64, most int) (Waiting, error)
	// DueWhileDisabled returns the manually disabled pull endpoints with deliveries that have
	// become due since the endpoint's last change, and have no number in its inbox yet.
	DueWhileDisabled(ctx context.Context) ([]int64, error)
	// Arrivals returns up to limit numbered deliveries of a pull endpoint whose events were
	// scheduled for a time in (after, until].
	Arrivals(ctx context.Context, endpoint int64, after, until time.Time, limit int) ([]Delivery, error)
}

// DueTimes repairs the times that a store wrote while its clock was ahead.
type DueTimes interface {
	// ClampDueTimes moves back every due time that is further ahead than its rule allows, and returns
	// how many it moved. It reads all pending deliveries, and writes only if a time is wrong.
	// Until it finds such a time, it calls pause between pages of deliveries, and stops if that fails.
	ClampDueTimes(ctx context.Context, pause func() error) (int64, error)
}

// ErrCanceled refuses to replay or resend a canceled event.
var ErrCanceled error = surehook.Errorf(surehook.Conflict, "the event was canceled")
