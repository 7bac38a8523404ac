package storetest

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/storage"
)

var countTests = map[string]func(*env){
	"Counts/failing endpoints":                        countFailing,
	"Nodes/this one":                                  thisNode,
	"Counts/what waits for an endpoint":               waiting,
	"Listings/latest attempts":                        latestAttempts,
	"Listings/events at an endpoint":                  eventsAt,
	"Record/a delivery arrives once":                  arriveOnce,
	"Record/a replay of what had arrived is none":     arriveReplayed,
	"Record/the replay of a dead letter arrives":      arriveAfterDeath,
	"Record/a late success arrives, the next doesn't": arriveLate,
}

func countFailing(e *env) {
	counts := func() storage.Counts {
		c, err := e.s.Counts(e.ctx)
		e.ok(err)
		return c
	}
	e.same("nothing", counts(), storage.Counts{Leases: 1})
	eps := []*surehook.Endpoint{e.endpoint(), e.endpoint(), e.endpoint()}
	for n := 1; n <= endpointstate.FailingFrom; n++ {
		e.clock.Advance(time.Second)
		for _, d := range e.publish(true, eps...) {
			e.record(e.outcome(d, surehook.DecisionFail))
		}
		want := storage.Counts{Leases: 1}
		if n == endpointstate.FailingFrom {
			want.Failing = 3
		}
		e.same("failing", counts(), want)
	}
	for _, paused := range []bool{true, false} {
		_, err := e.s.UpdateEndpoint(e.ctx, storage.EndpointChange{ID: eps[1].ID, Change: func(ep *surehook.Endpoint) error { ep.Limits.Paused = paused; return nil }})
		e.ok(err)
		e.same("a paused one is left out", counts().Failing == 2, paused)
	}
	e.clock.Advance(time.Second)
	e.record(e.outcome(e.publish(true, eps[0])[0], surehook.DecisionComplete))
	e.same("one is well again", counts().Failing, int64(2))
	_, err := e.s.UpdateEndpoint(e.ctx, storage.EndpointChange{ID: eps[1].ID, Change: func(ep *surehook.Endpoint) error { ep.Enabled = false; return nil }})
	e.ok(err)
	e.same("one is disabled", counts().Failing, int64(1))
	e.ok(e.s.DeleteEndpoint(e.ctx, eps[2].ID, nil))
	e.same("one is deleted", counts().Failing, int64(0))
}

func thisNode(e *env) {
	nodes, err := e.s.Nodes(e.ctx)
	e.ok(err)
	if len(nodes) != 1 || nodes[0].Epoch != e.s.Lease().Epoch || !nodes[0].Delivers || nodes[0].Lost || nodes[0].StartedAt.IsZero() {
		e.Errorf("%+v", nodes)
	}
}

// arrived records outcomes, and tells which of them were arrivals.
func (e *env) arrived(outcomes ...storage.Outcome) []bool {
	e.Helper()
	recorded, err := e.s.Record(e.ctx, storage.RecordRequest{Outcomes: outcomes})
	e.ok(err)
	out := make([]bool, len(outcomes))
	for i, effect := range recorded.Effects {
		out[i] = effect.Arrived
	}
	return out
}

func arriveOnce(e *env) {
	ep := e.endpoint()
	d, other := e.publish(true, ep)[0], e.publish(true, ep)[0]
	e.same("a failure", e.arrived(e.outcome(d, surehook.DecisionRetry), e.outcome(other, surehook.DecisionRelease)), []bool{false, false})
	e.clock.Advance(time.Hour)
	for _, r := range e.claim(ep, 10).Rows {
		o := e.outcome(r.Delivery, surehook.DecisionComplete)
		e.same("a success", e.arrived(o), []bool{true})
		e.same("written twice", e.arrived(o), []bool{false})
	}
	note := e.outcome(storage.Delivery{EventKey: d.EventKey, EndpointKey: ep.Key}, surehook.DecisionRecordOnly)
	note.Attempt.Test = true
	e.same("a test", e.arrived(note), []bool{false})
}

func arriveReplayed(e *env) {
	ep := e.endpoint()
	d := e.publish(true, ep)[0]
	e.same("at first", e.arrived(e.outcome(d, surehook.DecisionComplete)), []bool{true})
	_, err := e.s.Replay(e.ctx, ep.Key, []int64{d.EventKey}, nil)
	e.ok(err)
	e.same("again", e.arrived(e.outcome(e.claimOne(ep), surehook.DecisionComplete)), []bool{false})
}

func arriveAfterDeath(e *env) {
	ep := e.endpoint()
	d := e.publish(true, ep)[0]
	e.same("dead", e.arrived(e.outcome(d, surehook.DecisionFail)), []bool{false})
	_, err := e.s.Replay(e.ctx, ep.Key, []int64{d.EventKey}, nil)
	e.ok(err)
	got := e.claimOne(ep)
	e.same("number", got.FirstAttempt, 2)
	e.same("the replay", e.arrived(e.outcome(got, surehook.DecisionComplete)), []bool{true})
}

func arriveLate(e *env) {
	ep := e.endpoint()
	old := e.publish(true, ep)[0]
	e.reopen()
	fresh := e.claimOne(ep)
	e.same("both at once", e.arrived(e.outcome(old, surehook.DecisionComplete), e.outcome(fresh, surehook.DecisionComplete)), []bool{true, false})
}

// What a lane holds doesn't wait in the store.
func waiting(e *env) {
	ep, other := e.endpoint(), e.endpoint()
	want := func(what string, n int, next time.Time) {
		e.Helper()
		got, err := e.s.WaitingDeliveries(e.ctx, ep.Key, 5)
		e.ok(err)
		e.same(what, got, storage.Waiting{Deliveries: n, Next: next})
	}
	want("nothing", 0, time.Time{})
	held := e.publish(true, ep, other)[0]
	want("one that is held", 0, time.Time{})
	due := ms(e.clock.Now())
	e.publish(false, ep)
	want("and one that is free", 1, due)
	e.claimOne(ep)
	again := e.outcome(held, surehook.DecisionRetry)
	e.record(again)
	want("one waits for its next attempt", 1, due.Add(again.Wait))
	for range 5 {
		e.publish(false, ep)
	}
	want("more than are counted", 5, due)
	e.same("at the endpoint", len(e.events(surehook.EventFilter{Endpoint: ep.Key})), 7)
	e.same("pending there", len(e.events(surehook.EventFilter{Endpoint: ep.Key, Status: surehook.Pending})), 7)
	e.same("at the other", len(e.events(surehook.EventFilter{Endpoint: other.Key})), 1)
}

// Events are found by an endpoint, whatever became of them there.
func eventsAt(e *env) {
	ep, other := e.endpoint(), e.endpoint()
	for _, decision := range []surehook.Decision{surehook.DecisionComplete, surehook.DecisionFail, surehook.DecisionRetry} {
		e.record(e.outcome(e.publish(true, ep)[0], decision))
	}
	e.publish(true, other)
	for status, want := range map[surehook.DeliveryStatus]int{"": 3, surehook.Succeeded: 1, surehook.Dead: 1, surehook.Pending: 1} {
		e.same("events "+string(status), len(e.events(surehook.EventFilter{Endpoint: ep.Key, Status: status})), want)
	}
	all := e.events(surehook.EventFilter{Endpoint: ep.Key})
	above, err := e.s.EventBelow(e.ctx, surehook.EventFilter{Endpoint: ep.Key}, 0, 1)
	e.ok(err)
	if above <= all[2] || above < all[0] {
		e.Errorf("more than one attempt is above %d, of events %d", above, all)
	}
	below, err := e.s.EventBelow(e.ctx, surehook.EventFilter{Endpoint: ep.Key}, 0, 4)
	e.ok(err)
	e.same("all of them are above", below, int64(0))
	e.same("above a key", e.events(surehook.EventFilter{Endpoint: ep.Key, Above: all[1]}), all[:2])
	test := e.outcome(storage.Delivery{EventKey: e.publish(true, other)[0].EventKey, EndpointKey: ep.Key}, surehook.DecisionRecordOnly)
	test.Attempt.Test = true
	e.record(test)
	e.same("a test is no delivery", len(e.events(surehook.EventFilter{Endpoint: ep.Key})), 3)
}

func latestAttempts(e *env) {
	eps := []*surehook.Endpoint{e.endpoint(), e.endpoint(), e.endpoint()} // nothing is sent to the last
	for _, decision := range []surehook.Decision{surehook.DecisionRetry, surehook.DecisionFail, surehook.DecisionComplete} {
		e.record(e.outcome(e.publish(true, eps[0])[0], decision))
	}
	e.record(e.outcome(e.publish(true, eps[1])[0], surehook.DecisionComplete))
	e.record(e.outcome(e.publish(true, eps[1])[0], surehook.DecisionFail))
	got, err := e.s.LatestAttempts(e.ctx, []int64{eps[0].Key, eps[1].Key, eps[2].Key})
	e.ok(err)
	e.same("how many", len(got), 2)
	for i, ep := range eps[:2] {
		want, err := e.s.EndpointAttempts(e.ctx, ep.Key, surehook.Page{Limit: 1})
		e.ok(err)
		e.same("the latest", got[ep.Key], want[0])
		e.same("what it came to", got[ep.Key].Status, []surehook.AttemptStatus{surehook.AttemptSucceeded, surehook.AttemptDead}[i])
	}
}
