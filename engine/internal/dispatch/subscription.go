package dispatch

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
)

// subscriptionRefusal returns why an MCP subscription must not get an event any more, or
// surehook.OK. It reads the store before it refuses, because most renewals are not announced.
// The lane keeps the result, so a renewal costs at most one round of reads.
func (d *Dispatcher) subscriptionRefusal(known *surehook.Endpoint, ev *surehook.Event) (surehook.Code, string) {
	code, reason := judgeSubscription(known, ev, d.opt.StoreNow())
	if code == surehook.OK {
		return code, reason
	}
	ctx, cancel := context.WithTimeout(d.ctx, throttleWait)
	defer cancel()
	stored, err := d.opt.ReadEndpoint(ctx, known.ID)
	switch {
	case err == nil && mcpevents.Is(stored):
		d.Update(stored)
		return judgeSubscription(stored, ev, d.opt.StoreNow())
	case surehook.CodeOf(err) == surehook.NotFound:
		return surehook.RemovedSentinel, "the subscription has ended"
	case code == surehook.ExpiredSentinel:
		return surehook.OK, "" // in doubt, a late delivery is better than none
	}
	return code, reason
}

// judgeSubscription matches the event again, because a renewal may have narrowed the user's
// access since it was queued.
func judgeSubscription(e *surehook.Endpoint, ev *surehook.Event, now time.Time) (surehook.Code, string) {
	if !ev.Erased && !mcpevents.Permits(e, ev) {
		return surehook.RemovedSentinel, "the subscriber has no access to this event"
	}
	if !now.Before(e.Sentinel.Until.At) {
		return surehook.ExpiredSentinel, "the subscription expired"
	}
	return surehook.OK, ""
}
