package storetest

import (
	"fmt"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

var recoveryTests = map[string]func(*env){
	"Recovery/a disabled period has the events that it skipped":        disabledPeriod,
	"Recovery/a job ends at the last event, and counts its deliveries": recoveryJob,
	"Recovery/an event keeps the subscription of its time":             earlierSubscriptions,
	"Recovery/a failed replay leaves a delivery succeeded":             failedReplay,
	"Recovery/a sentinel knows its own events":                         matchedBySentinel,
	"DeadLetters/are scanned in the order of endpoints":                scanDeadLetters,
}

// skipped stores an event without deliveries.
func (e *env) skipped() *surehook.Event {
	e.Helper()
	ev := e.event()
	e.publishEvent(ev, false)
	e.clock.Advance(time.Second)
	return ev
}

func disabledPeriod(e *env) {
	ep := e.endpoint()
	before := e.skipped()
	e.enable(ep, false)
	e.clock.Advance(time.Second)
	during := e.skipped()
	e.enable(ep, true)
	e.ok(e.s.SealPeriods(e.ctx, ep.Key))
	e.clock.Advance(time.Second)
	after := e.skipped()

	periods := of(e.s.DisabledPeriods(e.ctx, ep.Key, time.Time{})).in(e)
	e.same("the periods", len(periods), 1)
	e.same("the events in it", each([]int64{during.Key, after.Key}, periods[0].Contains), []bool{true, false})
	subscribed := func(*surehook.Endpoint, *surehook.Event) bool { return true }
	skips := of(e.s.SkippedWhileDisabled(e.ctx, storage.SkipQuery{Events: []*surehook.Event{before, during, after}, Subscribed: subscribed})).in(e).ByEvent
	e.same("the endpoints that skipped each", []int{len(skips[before.Key]), len(skips[during.Key]), len(skips[after.Key])}, []int{0, 1, 0})

	later := e.endpoint()
	scope := of(e.s.EndpointsInScope(e.ctx, during, surehook.Viewer{}, surehook.Page{Limit: 9})).in(e)
	e.same("the scope", each(scope, func(s storage.ScopedEndpoint) []any { return []any{s.ID, !s.DisabledAt.IsZero(), s.CreatedLater} }),
		[][]any{{ep.ID, true, false}, {later.ID, false, true}})

	e.enable(ep, false)
	e.clock.Advance(time.Second)
	again := e.skipped()
	e.ok(e.s.DeleteEndpoint(e.ctx, ep.ID, nil))
	e.clock.Advance(time.Second)
	events := []*surehook.Event{during, after, again, e.skipped()}
	skips = of(e.s.SkippedWhileDisabled(e.ctx, storage.SkipQuery{Events: events, Subscribed: subscribed})).in(e).ByEvent
	e.same("the skips after the deletion", each(events, func(ev *surehook.Event) int { return len(skips[ev.Key]) }), []int{1, 0, 1, 0})
}

func earlierSubscriptions(e *env) {
	ep := e.endpoint(func(ep *surehook.Endpoint) { ep.EventTypes = []string{"type.0"} })
	var events []*surehook.Event
	for i := range storage.MaxEarlierSubscriptions + 1 {
		events = append(events, e.skipped())
		ep = of(e.s.UpdateEndpoint(e.ctx, storage.EndpointChange{ID: ep.ID, Change: func(ep *surehook.Endpoint) error {
			ep.EventTypes = []string{fmt.Sprint("type.", i+1)}
			return nil
		}})).in(e)
	}
	events = append(events, e.skipped())
	history := of(e.s.SubscriptionHistory(e.ctx, ep.Key)).in(e)
	e.same("the oldest is forgotten", history.At(ep, events[0].Key) == ep, true)
	for i, ev := range events[1:] {
		e.same("the types", history.At(ep, ev.Key).EventTypes, []string{fmt.Sprint("type.", i+1)})
	}
}

func failedReplay(e *env) {
	ep := e.endpoint()
	d := e.publish(true, ep)[0]
	e.record(e.outcome(d, surehook.DecisionComplete))
	check := func(what string, replay surehook.DeliveryStatus) {
		e.Helper()
		v := e.view(d)
		e.same(what, []surehook.DeliveryStatus{v.Status, v.Replay}, []surehook.DeliveryStatus{surehook.Succeeded, replay})
		e.same(what+": listed as succeeded", e.events(surehook.EventFilter{Status: surehook.Succeeded}), []int64{d.EventKey})
		e.same(what+": dead letters", len(e.letters()), 0)
	}
	e.replay(ep, d.EventKey)
	check("while the replay is pending", surehook.Pending)
	e.record(e.outcome(e.claimOne(ep), surehook.DecisionFail))
	check("after the replay has failed", surehook.Dead)
	e.replay(ep, d.EventKey)
	e.enable(ep, false)
	of(e.s.EndDeliveries(e.ctx, storage.EndRequest{Endpoint: ep.Key, Code: surehook.EndpointDisabled, Limit: 10})).in(e)
	check("after disabling has ended a replay", surehook.Dead)
	e.enable(ep, true)
	e.replay(ep, d.EventKey)
	e.record(e.outcome(e.claimOne(ep), surehook.DecisionComplete))
	check("after a replay has succeeded", "")
}

func recoveryJob(e *env) {
	ep := e.endpoint()
	first, second := e.skipped(), e.skipped()
	job := &surehook.Replay{ID: e.id("rpl"), EndpointKey: ep.Key, Status: storage.ReplayUndelivered}
	e.ok(e.s.CreateReplay(e.ctx, job, nil))
	end := of(e.s.FixReplayEnd(e.ctx, job)).in(e)
	e.clock.Advance(time.Second)
	later := e.skipped()
	e.same("the end is between the events", []bool{end.Last >= second.Key, end.Last < later.Key, end.UntilImplied}, []bool{true, true, true})
	e.same("the stored end", of(e.s.ReplayEnd(e.ctx, job.ID)).in(e), end)

	job = of(e.s.AdvanceReplay(e.ctx, FirstStep(e.s, job.ID, second.Key, first.Key, second.Key))).in(e)
	e.record(e.outcome(e.claim(ep, 1).Rows[0].Delivery, surehook.DecisionComplete))
	scope := storage.RecoveryScope{Endpoint: ep.Key, Job: job.Key, Last: end.Last, Cursor: job.Cursor}
	e.same("the progress", of(e.s.RecoveryProgress(e.ctx, scope)).in(e), storage.RecoveryProgress{Sent: 1, Remaining: 1})
}

func matchedBySentinel(e *env) {
	ep := e.sentinel(forever)
	matched, other := e.sight(storage.SentinelMatch{Sentinel: true}, ep).EventKey, e.skipped().Key
	e.same("its events", of(e.s.MatchedBySentinel(e.ctx, ep.Key, []int64{matched, other})).in(e), []int64{matched})
}

func scanDeadLetters(e *env) {
	a, b := e.endpoint(), e.endpoint()
	for _, ep := range []*surehook.Endpoint{b, a, b} {
		e.record(e.outcome(e.publish(true, ep)[0], surehook.DecisionFail))
	}
	first, next, err := e.s.ScanDeadLetters(e.ctx, surehook.DeadLetterFilter{}, storage.DeadLetterPosition{}, 2)
	e.ok(err)
	rest, end, err := e.s.ScanDeadLetters(e.ctx, surehook.DeadLetterFilter{}, next, 2)
	e.ok(err)
	e.same("the endpoints", each(append(first, rest...), func(d surehook.DeadLetter) int64 { return d.EndpointKey }), []int64{a.Key, b.Key, b.Key})
	e.same("the end", end, storage.DeadLetterPosition{})
}
