package storage

import (
	"time"

	"github.com/surehook/surehook"
)

// Ending is what a delivery counts as in the delivery report; see docs/adr/0033-usage.md.
type Ending uint8

// The endings.
const (
	NotEnded Ending = iota
	EndSucceeded
	EndFailed
	EndExpired
	EndCanceled
)

// EndingOf returns the ending of a delivery whose last attempt has a code.
func EndingOf(code surehook.Code) Ending {
	switch code {
	case surehook.OK:
		return EndSucceeded
	case surehook.EventUnavailable:
		return EndExpired
	case surehook.CanceledDelivery:
		return EndCanceled
	default:
		return EndFailed
	}
}

// Replaces reports whether e changes what a delivery counts as. The first ending stands until the delivery succeeds.
func (e Ending) Replaces(earlier Ending) bool {
	return e != earlier && (earlier == NotEnded || e == EndSucceeded)
}

// Metered reports whether an event and its deliveries count as usage. Tests, examples and
// Surehook's own events do not.
func Metered(ev *surehook.Event) bool {
	if ev.Message != nil && ev.Message.Example {
		return false
	}
	return ev.About == "" && !surehook.IsOperational(ev.Type)
}

// Origin is what the delivery report needs from a delivery's event. The zero value is an unknown event.
type Origin struct {
	TenantDay // on which the event was accepted
	Partner   string
	Start     time.Time // see surehook.Event.Start
	Metered   bool
}

// OriginOf returns an event's origin.
func OriginOf(ev *surehook.Event) Origin {
	if ev.CreatedAt.IsZero() {
		return Origin{} // the event's row is gone
	}
	return Origin{TenantDay: TenantDay{Tenant: ev.Tenant, Day: DayOf(ev.CreatedAt)}, Partner: ev.Partner, Start: ev.Start(), Metered: Metered(ev)}
}

// At returns the origin of the event's delivery to an endpoint of a tenant, a partner or the platform.
// A delivery is in the report of its endpoint's owner, who is the one that can see it.
func (o Origin) At(tenant, partner string) Origin {
	if tenant == "" {
		o.Tenant = ""
		o.Partner = partner
	}
	return o
}

// EndChange is a change of what one delivery counts as.
type EndChange struct {
	Origin
	From, To Ending

	// These fields are set only if To is EndSucceeded.
	FirstAttempt bool
	Delay        time.Duration // from Start to the receiver's response
}

// Report is the delivery report of some events.
type Report struct {
	Succeeded, Failed, Expired, Canceled int64

	FirstAttempt int64     // the part of Succeeded that needed one attempt
	Delays       Histogram // of Succeeded
}

// Count applies a change.
func (r *Report) Count(c *EndChange) {
	r.add(c.From, -1)
	r.add(c.To, 1)
	if c.To != EndSucceeded {
		return
	}
	r.Delays.Observe(c.Delay)
	if c.FirstAttempt {
		r.FirstAttempt++
	}
}

func (r *Report) add(e Ending, n int64) {
	switch e {
	case NotEnded:
	case EndSucceeded:
		r.Succeeded += n
	case EndFailed:
		r.Failed += n
	case EndExpired:
		r.Expired += n
	case EndCanceled:
		r.Canceled += n
	}
}

// Merge adds another report.
func (r *Report) Merge(other Report) {
	r.Succeeded += other.Succeeded
	r.Failed += other.Failed
	r.Expired += other.Expired
	r.Canceled += other.Canceled
	r.FirstAttempt += other.FirstAttempt
	r.Delays.Merge(other.Delays)
}
