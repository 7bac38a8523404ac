package dispatch

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/internal/core/storage"
)

// Try describes one attempt to an observer.
type Try struct {
	Endpoint *surehook.Endpoint
	Event    *surehook.Event
	Attempt  *surehook.Attempt
	Decision surehook.Decision
	Wait     time.Duration // until the next attempt
	Host     string
	First    bool      // the delivery's first attempt
	Due      time.Time // when the attempt became due; zero for a test
	Blocked  bool      // a hold, a pause, the circuit breaker or the receiver has delayed the endpoint since Due
}

// Arrival is a delivery's first success, after it was recorded.
type Arrival struct {
	Attempt    *surehook.Attempt
	OccurredAt time.Time // when the event occurred
	DeliverAt  time.Time // zero unless the event was scheduled
}

// Latency is the time from the event's occurrence to the receiver's response.
func (a Arrival) Latency() time.Duration {
	return max(a.Attempt.CreatedAt.Add(a.Attempt.Duration).Sub(a.OccurredAt), 0)
}

// arrived reports a delivery's first success.
func (d *Dispatcher) arrived(a Arrival) {
	if d.opt.Arrived != nil {
		d.spare("of arrivals", func() { d.opt.Arrived(a) })
	}
}

// died reports new dead letters by event type.
func (d *Dispatcher) died(byType map[string]int) {
	if d.opt.Died != nil && len(byType) > 0 {
		d.spare("of dead letters", func() { d.opt.Died(byType) })
	}
}

// ended reports deliveries that became dead letters without an attempt.
func (d *Dispatcher) ended(why surehook.Code, ended storage.Ended) {
	d.died(ended.ByType)
	if d.opt.Ended != nil && ended.Total > 0 {
		d.spare("of ended deliveries", func() { d.opt.Ended(why, ended.Total) })
	}
}

// countsTypes reports whether Died must get an endpoint's deliveries that end without an attempt.
func (d *Dispatcher) countsTypes(e *surehook.Endpoint) bool {
	return d.opt.Died != nil && request.Profile(e).CountUnsentAsDead
}

// observe reports an attempt.
func (d *Dispatcher) observe(t Try) { d.spare("of attempts", func() { d.opt.Observe(t) }) }

// spare calls an observer, and recovers from its panic so that no delivery is affected.
func (d *Dispatcher) spare(of string, f func()) {
	defer func() {
		if v := recover(); v != nil {
			d.log.Error("an observer "+of+" panicked", "panic", v)
		}
	}()
	f()
}
