package storetest

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

var scheduleTests = map[string]func(*env){
	"Schedule/an event can be canceled until it is due":           cancelScheduled,
	"Schedule/an event whose deliveries have ended is not listed": scheduledButEnded,
	"Schedule/an inbox gets an event when it is due":              scheduledArrivals,
	"Cancellations/replace pending deliveries":                    cancelDeliveries,
	"Priority/is limited for each endpoint":                       priorityRetries,
	"Backlog/finds the oldest unsent delivery":                    oldestUnsent,
	"DueTimes/a retry from a clock that was ahead is moved back":  clampDueTimes,
}

// scheduled stores an event that is due in an hour.
func (e *env) scheduled(ep *surehook.Endpoint) *surehook.Event {
	e.Helper()
	ev := e.event()
	ev.DeliverAt = e.clock.Now().Add(time.Hour)
	e.ok(e.append(storage.Append{Event: ev, Targets: []storage.Target{{EndpointKey: ep.Key, Inbox: ep.Inbox}}})[0].Err)
	return ev
}

func cancelScheduled(e *env) {
	ep := e.endpoint()
	plain := e.publish(false, ep)[0].EventKey
	canceled, due := e.scheduled(ep), e.scheduled(ep)
	e.same("the unscheduled deliveries", of(e.s.WaitingUnscheduled(e.ctx, ep.Key, 9)).in(e).Deliveries, 1)

	at := of(e.s.CancelEvent(e.ctx, canceled.Key, nil)).in(e)
	e.clock.Advance(2 * time.Hour)
	e.same("a repeated cancellation", of(e.s.CancelEvent(e.ctx, canceled.Key, nil)).in(e), at)
	e.code(of(e.s.CancelEvent(e.ctx, due.Key, nil)).err, surehook.Conflict)
	e.same("the deliveries that are left", e.pending().Due, int64(2))

	times := of(e.s.ScheduledTimes(e.ctx, []int64{plain, canceled.Key, due.Key})).in(e)
	e.same("the times", []any{len(times), times[canceled.Key].CanceledAt, times[due.Key].DeliverAt}, []any{2, at, due.DeliverAt})
}

func scheduledButEnded(e *env) {
	ep := e.endpoint()
	waiting, canceled, erased := e.scheduled(ep), e.scheduled(ep), e.scheduled(ep)
	of(e.s.CancelDeliveries(e.ctx, []storage.CancelTarget{{DeliveryKey: storage.DeliveryKey{Event: canceled.Key, Endpoint: ep.Key}}}, nil)).in(e)
	e.erase(storage.Erasure{Keys: []int64{erased.Key}}, 9)
	var listed []string
	for _, ev := range of(e.s.ListEvents(e.ctx, surehook.EventFilter{Schedule: surehook.Scheduled}, surehook.Page{Limit: 9})).in(e) {
		listed = append(listed, ev.ID)
	}
	e.same("the scheduled events", listed, []string{waiting.ID})
	failed := func(v surehook.Viewer) int64 { return of(e.s.CountEndpoints(e.ctx, v)).in(e).DeadLetters }
	e.same("the failures that the publisher and the receiver see", []int64{failed(surehook.Viewer{}), failed(surehook.Viewer{HideScheduled: true})}, []int64{1, 0})
}

func scheduledArrivals(e *env) {
	ep := e.endpoint(func(ep *surehook.Endpoint) { ep.URL, ep.Inbox = "", storage.OwnInbox })
	start, ev := e.clock.Now(), e.scheduled(ep)
	e.same("the next arrival", of(e.s.NextArrival(e.ctx, ep.Inbox)).in(e), ev.DeliverAt)
	e.disableFor(ep, surehook.ReasonManual)
	e.same("before its time", of(e.s.DueWhileDisabled(e.ctx)).in(e), []int64(nil))
	e.clock.Advance(2 * time.Hour)
	e.same("after its time", of(e.s.DueWhileDisabled(e.ctx)).in(e), []int64{ep.Key})

	e.pull(ep.Inbox, 0, 9) // numbers it
	e.same("the arrivals", len(of(e.s.Arrivals(e.ctx, ep.Key, start, e.clock.Now(), 9)).in(e)), 1)
	e.same("the later arrivals", len(of(e.s.Arrivals(e.ctx, ep.Key, ev.DeliverAt, e.clock.Now(), 9)).in(e)), 0)
}

func cancelDeliveries(e *env) {
	ep, other := e.endpoint(), e.endpoint()
	e.record(e.outcome(e.publish(true, ep)[0], surehook.DecisionComplete))
	d := e.publish(false, ep, other)[0]
	selection, key := storage.DeliverySelection{Endpoint: ep.Key}, storage.DeliveryKey{Event: d.EventKey, Endpoint: ep.Key}
	rows, _, err := e.s.PendingDeliveries(e.ctx, selection, storage.DeliveryKey{}, 9)
	e.ok(err)
	e.same("the selection", each(rows, func(p storage.PendingDelivery) storage.DeliveryKey { return p.DeliveryKey }), []storage.DeliveryKey{key})
	sent, _, err := e.s.CountSent(e.ctx, selection, 0, 9)
	e.ok(err)
	e.same("sent", sent, 1)

	for _, want := range []int{1, 0} {
		e.same("canceled", len(of(e.s.CancelDeliveries(e.ctx, []storage.CancelTarget{{DeliveryKey: key}}, nil)).in(e)), want)
	}
	e.same("the cancellations", of(e.s.CancellationsOf(e.ctx, []int64{d.EventKey})).in(e), []storage.Cancellation{{DeliveryKey: key, At: e.clock.Now()}})
	of(e.s.ReplayInBulk(e.ctx, ep.Key, []int64{d.EventKey}, nil)).in(e)
	e.same("after a bulk replay", e.view(d).Status, surehook.DeliveryCanceled)
	e.replay(ep, d.EventKey)
	e.same("after a replay by name", e.view(d).Status, surehook.Pending)
}

func priorityRetries(e *env) {
	ep := e.endpoint()
	request := func(event int64) storage.PriorityStatus {
		return of(e.s.RequestPriority(e.ctx, storage.PriorityRequest{Endpoint: ep.Key, Event: event})).in(e)
	}
	var want []storage.PriorityDelivery
	for range storage.MaxPriorityRetries {
		event := e.publish(false, ep)[0].EventKey
		e.same("within the limit", request(event), storage.PriorityStatus{Pending: true})
		want = append(want, storage.PriorityDelivery{Endpoint: ep.Key, Event: event, Claimable: true})
		e.clock.Advance(time.Second)
	}
	e.same("beyond the limit", request(e.publish(false, ep)[0].EventKey).LimitedUntil.After(e.clock.Now()), true)
	e.same("the open requests", of(e.s.PriorityDeliveries(e.ctx)).in(e), want)
}

func oldestUnsent(e *env) {
	ep := e.endpoint()
	e.record(e.outcome(e.publish(true, ep)[0], surehook.DecisionRetry))
	e.same("with only a retry", of(e.s.OldestUnsent(e.ctx)).in(e), time.Time{})
	e.clock.Advance(time.Hour)
	published := e.clock.Now()
	e.publish(false, ep)
	e.clock.Advance(time.Hour)
	e.publish(false, ep)
	e.same("the oldest", of(e.s.OldestUnsent(e.ctx)).in(e), published)
	e.same("sound counters are repaired", of(e.s.RepairCounters(e.ctx, ep.Key, e.clock.Now())).in(e), false)
}

func clampDueTimes(e *env) {
	const lead = 2 * days
	ep := e.endpoint()
	clamp := func() int64 { return of(e.s.ClampDueTimes(e.ctx, func() error { return nil })).in(e) }
	e.clock.Advance(lead)
	d := e.publish(true, ep)[0]
	e.record(e.outcome(d, surehook.DecisionRetry))
	e.clock.Advance(time.Second) // past the attempt's end
	e.same("while the clock is right", clamp(), int64(0))
	e.clock.Advance(-lead)
	e.same("after the clock is set back", clamp() > 0, true)
	e.same("the retry is due within an hour", e.view(d).NextAttemptAt.Before(e.clock.Now().Add(time.Hour)), true)
}
