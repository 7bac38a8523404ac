package dispatch

import (
	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/internal/core/storage"
	released "github.com/surehook/surehook/internal/dispatch"
)

// Try is one attempt as observers see it.
type Try = released.Try

// Arrival is a delivery's first success, after it was recorded.
type Arrival = released.Arrival

// arrived tells of a first success.
func (d *Dispatcher) arrived(a Arrival) {
	if d.opt.Arrived != nil {
		d.spare("of arrivals", func() { d.opt.Arrived(a) })
	}
}

// died tells of dead letters, by the types of their events.
func (d *Dispatcher) died(byType map[string]int) {
	if d.opt.Died != nil && len(byType) > 0 {
		d.spare("of dead letters", func() { d.opt.Died(byType) })
	}
}

// ended tells of dead letters that no attempt made.
func (d *Dispatcher) ended(why surehook.Code, ended storage.Ended) {
	d.died(ended.ByType)
	if d.opt.Ended != nil && ended.Total > 0 {
		d.spare("of ended deliveries", func() { d.opt.Ended(why, ended.Total) })
	}
}

// counting returns how to count an endpoint's deliveries that end without an attempt.
func (d *Dispatcher) counting(e *surehook.Endpoint) storage.Counting {
	if d.opt.Died != nil && request.Profile(e).CountUnsentAsDead {
		return storage.CountByType
	}
	return storage.CountTotal
}

// observe tells the observer.
func (d *Dispatcher) observe(t Try) { d.spare("of attempts", func() { d.opt.Observe(t) }) }

// spare calls an observer. What it does wrong is no delivery's fault.
func (d *Dispatcher) spare(of string, f func()) {
	defer func() {
		if v := recover(); v != nil {
			d.log.Error("an observer "+of+" panicked", "panic", v)
		}
	}()
	f()
}
