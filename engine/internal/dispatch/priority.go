package dispatch

import (
	"time"

	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
	"github.com/surehook/surehook/internal/core/storage"
)

// Priorities passes priority retries to a dispatcher's lanes.
type Priorities struct{ Dispatcher *Dispatcher }

// Prioritize makes a delivery take its endpoint's next request on this node.
func (p Priorities) Prioritize(d storage.PriorityDelivery) {
	if l := p.Dispatcher.lane(d.Endpoint); l != nil {
		l.handle(schedule.Prioritized{Event: d.Event, Claimable: d.Claimable})
	}
}

// Wait returns why this node could not start a priority delivery now, and until when if that is known.
func (p Priorities) Wait(endpoint int64) (WaitReason, time.Time) {
	l := p.Dispatcher.inspect(endpoint)
	if l == nil {
		return "", time.Time{}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now := p.Dispatcher.now()
	reason, until := l.state.PriorityWait(now)
	return reason, p.Dispatcher.wallTime(until, now)
}
