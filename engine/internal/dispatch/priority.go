package dispatch

import (
	"time"

	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
	"github.com/surehook/surehook/internal/core/storage"
)

// Prioritize makes a delivery take its endpoint's next request on this node.
func (d *Dispatcher) Prioritize(p storage.PriorityDelivery) {
	if l := d.lane(p.Endpoint); l != nil {
		l.handle(schedule.Prioritized{Event: p.Event, Claimable: p.Claimable})
	}
}

// PriorityWait returns why this node could not start a priority delivery now, and until when if that is known.
func (d *Dispatcher) PriorityWait(endpoint int64) (WaitReason, time.Time) {
	l := d.inspect(endpoint)
	if l == nil {
		return "", time.Time{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := d.now()
	reason, until := l.state.PriorityWait(now)
	return reason, d.wallTime(until, now)
}
