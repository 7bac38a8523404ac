package surehook

import "time"

// MaxScheduleAhead is how far in the future Event.DeliverAt may be.
const MaxScheduleAhead = 30 * 24 * time.Hour

// ScheduleStatus says why an event is not being delivered. It is empty for all other events.
type ScheduleStatus string

// The schedule statuses.
const (
	Scheduled ScheduleStatus = "scheduled" // its time has not come
	Canceled  ScheduleStatus = "canceled"
)

// ScheduleStatus returns the event's status at a time.
func (e *Event) ScheduleStatus(now time.Time) ScheduleStatus {
	switch {
	case !e.CanceledAt.IsZero():
		return Canceled
	case e.DeliverAt.After(now):
		return Scheduled
	}
	return ""
}

// DueAt returns when a delivery of the event is due if it is queued at the given time.
func (e *Event) DueAt(queued time.Time) time.Time {
	if e.DeliverAt.After(queued) {
		return e.DeliverAt
	}
	return queued
}

// Start returns the time from which retention and age limits count: when the event
// was accepted, or DeliverAt if that is later.
func (e *Event) Start() time.Time { return e.DueAt(e.CreatedAt) }
