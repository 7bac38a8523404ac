package storetest

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

var recoveryTests = map[string]func(*env){
	"Recovery/a disabled period has the events that it skipped":        disabledPeriod,
	"Recovery/a job ends at the last event, and counts its deliveries": recoveryJob,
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
	counts := of(e.s.SkippedWhileDisabled(e.ctx, []*surehook.Event{before, during, after}, surehook.Viewer{}, subscribed)).in(e)
	e.same("the endpoints that skipped each", []int{counts[before.Key], counts[during.Key], counts[after.Key]}, []int{0, 1, 0})

	later := e.endpoint()
	scope := of(e.s.EndpointsInScope(e.ctx, during, surehook.Viewer{}, surehook.Page{Limit: 9})).in(e)
	e.same("the scope", each(scope, func(s storage.ScopedEndpoint) []any { return []any{s.ID, !s.DisabledAt.IsZero(), s.CreatedLater} }),
		[][]any{{ep.ID, true, false}, {later.ID, false, true}})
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
