package storetest

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// The model covers the other states of a sequence.
var stepTests = map[string]func(*env){
	"Step/claims the next delivery with its event":   withSteps(stepClaimsNext),
	"Step/takes a replayed delivery first":           withSteps(stepTakesReplayFirst),
	"Step/leaves some deliveries to a claim":         withSteps(stepLeavesToClaim),
	"Step/waits for a sequence's other claimed row":  withSteps(stepWaitsForClaimedRow),
	"Step/a success ends a run of failures":          withSteps(stepEndsFailures),
	"Step/a long backlog is parked in few claims":    withSteps(longBacklog),
	"Append/claims only the first row of a sequence": withSteps(appendClaimsFirstRow),
}

const roomyStep = 1 << 20

// withSteps gives a test an ordered endpoint that has had a success.
func withSteps(test func(*env, *surehook.Endpoint)) func(*env) {
	return func(e *env) {
		ep := e.orderedEndpoint()
		e.record(e.outcome(e.head("the first delivery", ep, e.ordered("earlier", 1, ep)[0]), surehook.DecisionComplete))
		test(e, ep)
	}
}

func (e *env) trySteps(steps ...storage.Step) []storage.StepResult {
	e.Helper()
	if e.s.Cluster() != nil {
		e.ok(e.s.Cluster().MeasureClock(e.ctx)) // the test's clock jumps and stands still
	}
	results, err := e.s.Step(e.ctx, steps)
	e.ok(err)
	return results
}

// step expects the outcome to be recorded. It tries again, because a pause of the process makes its clock look wrong.
func (e *env) step(o *storage.Outcome, maxBytes int) storage.StepResult {
	e.Helper()
	for range 5 {
		if result := e.trySteps(storage.Step{Outcome: o, MaxBytes: maxBytes})[0]; result.Recorded {
			return result
		}
	}
	e.Fatal("the step was refused, want it recorded")
	return storage.StepResult{}
}

// stepTo expects a step to claim a certain delivery.
func (e *env) stepTo(o *storage.Outcome, want storage.Delivery, class storage.Class) storage.StepResult {
	e.Helper()
	result := e.step(o, roomyStep)
	if result.Next == nil {
		e.Fatalf("the step claimed nothing, want event %d", want.EventKey)
	}
	e.same("the next event", result.Next.Delivery.EventKey, want.EventKey)
	e.same("its class", result.Class, class)
	return result
}

func (e *env) success(d storage.Delivery) *storage.Outcome {
	return new(e.outcome(d, surehook.DecisionComplete))
}

func stepClaimsNext(e *env, ep *surehook.Endpoint) {
	rows := e.ordered("a", 3, ep)
	first := e.stepTo(e.success(e.head("the first", ep, rows[0])), rows[1], storage.FirstAttempts)
	next := first.Next
	e.same("the effect of a success", first.Effect, storage.Effect{Arrived: true})
	e.same("the first delivery", e.view(rows[0]).Status, surehook.Succeeded)
	stored, err := e.s.EventByKey(e.ctx, rows[1].EventKey)
	e.ok(err)
	e.same("the claimed event", next.Event, stored)
	e.noHead("while the second is claimed", ep)

	skip := &storage.Outcome{Delivery: next.Delivery, Decision: surehook.DecisionSkip, Version: 1}
	skipped := e.stepTo(skip, rows[2], storage.FirstAttempts)
	last := e.success(skipped.Next.Delivery)
	e.same("the effect of a skip", skipped.Effect, storage.Effect{Skipped: true})
	e.same("the end of the sequence", e.step(last, roomyStep), storage.StepResult{Recorded: true, Arrived: true})
	e.same("pending", e.pending(), storage.PendingCount{})

	e.record(*last) // as after a commit whose result is unknown
	e.same("attempts after a repeat", len(e.attempts(rows[2])), 1)
}

func stepTakesReplayFirst(e *env, ep *surehook.Endpoint) {
	rows := e.ordered("a", 3, ep)
	second := e.stepTo(e.success(e.head("the first", ep, rows[0])), rows[1], storage.FirstAttempts)
	e.replay(ep, rows[0].EventKey)
	again := e.success(e.stepTo(e.success(second.Next.Delivery), rows[0], storage.Retries).Next.Delivery)
	e.same("a second success is an arrival", e.stepTo(again, rows[2], storage.FirstAttempts).Arrived, false)
}

func stepLeavesToClaim(e *env, ep *surehook.Endpoint) {
	rows := e.ordered("a", 3, ep)
	left := storage.StepResult{Recorded: true, Arrived: true, Waiting: true}
	e.same("with too little room", e.step(e.success(e.head("the first", ep, rows[0])), 1), left)
	second := e.success(e.head("the second", ep, rows[1]))
	e.order(ep, true)
	e.same("after a change of the endpoint", e.step(second, roomyStep), left)
	e.head("the third", ep, rows[2])
}

func stepWaitsForClaimedRow(e *env, ep *surehook.Endpoint) {
	rows := e.ordered("a", 3, ep)
	e.order(ep, false)
	held := e.claim(ep, 3).Rows
	e.order(ep, true)
	e.record(e.outcome(held[1].Delivery, surehook.DecisionRelease))
	first := e.success(held[0].Delivery)
	first.Version = e.reload(ep).Version
	e.same("claimed beside the third", e.step(first, roomyStep).Next != nil, false)
	third := e.success(held[2].Delivery)
	third.Version = first.Version
	e.stepTo(third, rows[1], storage.FirstAttempts)
}

func stepEndsFailures(e *env, ep *surehook.Endpoint) {
	rows := e.ordered("a", 2, ep)
	e.record(e.outcome(e.head("the first attempt", ep, rows[0]), surehook.DecisionRetry))
	e.clock.Advance(time.Hour)
	e.stepTo(e.success(e.head("the retry", ep, rows[0])), rows[1], storage.FirstAttempts)
	e.same("consecutive failures", e.reload(ep).Health.ConsecutiveFailures, 0)
	e.same("attempts", len(e.attempts(rows[0])), 2)
}

func appendClaimsFirstRow(e *env, ep *surehook.Endpoint) {
	publish := func(owners ...string) (rows []storage.Delivery, claimed []bool) {
		items := make([]storage.Append, len(owners))
		for i, owner := range owners {
			items[i] = storage.Append{Event: e.event(), Targets: []storage.Target{{EndpointKey: ep.Key, Ordered: true, Owned: true}}}
			items[i].Event.Owner = owner
		}
		for _, result := range e.append(items...) {
			rows = append(rows, result.Deliveries[0])
			claimed = append(claimed, result.Deliveries[0].Epoch != 0)
		}
		return rows, claimed
	}
	rows, claimed := publish("sent", "replayed", "failed", "held", "held", "", "")
	e.same("claimed from one call", claimed, []bool{true, true, true, true, false, true, true})
	e.record(*e.success(rows[0]), *e.success(rows[1]), e.outcome(rows[2], surehook.DecisionRetry))
	e.replay(ep, rows[1].EventKey)

	for _, firstTime := range []bool{true, false} {
		_, claimed = publish("sent", "replayed", "failed", "held")
		e.same("claimed after earlier deliveries", claimed, []bool{firstTime, false, false, false})
		e.same("claimed rows in the store", e.pending().Owned, int64(4))
		e.order(ep, true) // after a change of the configuration, PostgreSQL appends in another way
	}
	e.head("the only delivery whose turn has come", ep, rows[1])
}

func longBacklog(e *env, ep *surehook.Endpoint) {
	const calls, perCall = 4, 500
	var rows []storage.Delivery
	for range calls {
		items := make([]storage.Append, perCall)
		for i := range items {
			items[i] = storage.Append{Event: e.event(), Targets: []storage.Target{{EndpointKey: ep.Key, Ordered: true}}}
			items[i].Event.Owner = "busy"
		}
		for _, result := range e.append(items...) {
			rows = append(rows, result.Deliveries[0])
		}
	}
	other := e.ordered("other", 1, ep)[0]
	var claimed []storage.Delivery
	for range 12 {
		claims, err := e.s.Claim(e.ctx, storage.ClaimRequest{Endpoint: ep.Key, Ordered: true, Crashes: storage.DefaultCrashPolicy,
			Selections: []storage.ClaimSelection{{Class: storage.FirstAttempts, Limit: 100, MaxBytes: roomyStep}}})
		e.ok(err)
		for _, r := range claims[0].Rows {
			claimed = append(claimed, r.Delivery)
		}
	}
	e.same("claimed", ids(claimed), []int64{rows[0].EventKey, other.EventKey})
	e.same("pending", e.pending(), storage.PendingCount{Owned: 2, Waiting: calls*perCall - 1})
	e.stepTo(e.success(claimed[0]), rows[1], storage.FirstAttempts)

	_, err := e.s.UpdateEndpoint(e.ctx, storage.EndpointChange{ID: ep.ID, Change: func(ep *surehook.Endpoint) error {
		ep.Limits.Paused = true
		return nil
	}})
	e.ok(err)
	e.same("pending during a pause", e.pending(), storage.PendingCount{Owned: 2, Held: calls*perCall - 2})
}
