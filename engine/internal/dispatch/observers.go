package dispatch

import (
	"context"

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
func (d *Dispatcher) ended(why surehook.Code, n int) {
	if d.opt.Ended != nil && n > 0 {
		d.spare("of ended deliveries", func() { d.opt.Ended(why, n) })
	}
}

// observeEnding returns the context for a store call that ends an endpoint's deliveries
// without an attempt, and the function that reports the call's result.
func (d *Dispatcher) observeEnding(ctx context.Context, e *surehook.Endpoint) (context.Context, func(surehook.Code, int)) {
	if d.opt.Died == nil || !request.Profile(e).CountUnsentAsDead {
		return ctx, d.ended
	}
	byType := map[string]int{}
	return storage.WithDeadTypes(ctx, byType), func(why surehook.Code, n int) {
		untyped := n // all of them with a custom store
		for _, typed := range byType {
			untyped -= typed
		}
		if untyped > 0 {
			byType[""] = untyped
		}
		d.died(byType)
		d.ended(why, n)
	}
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
