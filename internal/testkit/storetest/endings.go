package storetest

import (
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

var endingTests = map[string]func(*env){
	"Endings/a delivery counts once across replays":       endingsOfReplays,
	"Endings/a delivery counts for its endpoint's owner":  endingsOfSharedEndpoints,
	"Endings/ordered steps count":                         endingsOfSteps,
	"Endings/an acknowledgment counts from the due time":  endingsOfAcknowledgments,
	"Endings/a cancellation counts until it is withdrawn": endingsOfCancellations,
	"Endings/deliveries that end without a request count": endingsWithoutRequests,
}

// endings adds up the changes that a store reports for the tenant acme.
type endings struct {
	e      *env
	mu     sync.Mutex
	report storage.Report
	last   storage.EndChange
}

func (e *env) watchEndings() *endings {
	w := &endings{e: e}
	e.s.WatchEnds(func(changes []storage.EndChange) {
		w.mu.Lock()
		defer w.mu.Unlock()
		for _, w.last = range changes {
			if w.last.Tenant == "acme" {
				w.report.Count(&w.last)
			}
		}
	})
	return w
}

func (w *endings) are(what string, want storage.Report) {
	w.e.Helper()
	w.mu.Lock()
	defer w.mu.Unlock()
	got := w.report
	got.Delays = nil
	w.e.same(what, got, want)
}

func (e *env) acmeDelivery(owned bool, ep *surehook.Endpoint) storage.Delivery {
	return e.publishEvent(e.person("acme", ""), owned, ep)[0]
}

func (e *env) cancel(d storage.Delivery) {
	target := storage.CancelTarget{Event: d.EventKey, Endpoint: d.EndpointKey, DeadAttempt: true}
	e.same("the canceled deliveries", len(of(e.s.CancelDeliveries(e.ctx, []storage.CancelTarget{target}, nil)).in(e)), 1)
}

func endingsOfSharedEndpoints(e *env) {
	w := e.watchEndings()
	for _, partner := range []string{"", "reseller"} {
		ep := e.endpoint(func(ep *surehook.Endpoint) { ep.Partner = partner })
		e.record(e.outcome(e.acmeDelivery(true, ep), surehook.DecisionFail))
		e.same("the failure's owner", []string{w.last.Tenant, w.last.Partner}, []string{"", partner})
		e.cancel(e.acmeDelivery(false, ep))
	}
	w.are("the tenant's report", storage.Report{})
}

func endingsOfReplays(e *env) {
	w, ep := e.watchEndings(), e.endpoint(inTenant("acme"))
	day := storage.DayOf(e.clock.Now())
	d := e.acmeDelivery(true, ep)
	again := func(decision surehook.Decision) {
		e.replay(ep, d.EventKey)
		e.record(e.outcome(e.claimOne(ep), decision))
	}
	e.record(e.outcome(d, surehook.DecisionFail))
	again(surehook.DecisionFail)
	w.are("after two failures", storage.Report{Failed: 1})

	e.clock.Advance(2 * days)
	again(surehook.DecisionComplete)
	w.are("after a successful replay", storage.Report{Succeeded: 1})
	e.same("its day and delay", []any{w.last.Day, w.last.Delay.Truncate(time.Second)}, []any{day, 2 * days})

	again(surehook.DecisionFail)
	again(surehook.DecisionComplete)
	e.replay(ep, d.EventKey)
	e.cancel(d)
	w.are("after further replays", storage.Report{Succeeded: 1})

	first := e.outcome(e.acmeDelivery(true, ep), surehook.DecisionComplete)
	e.record(first)
	e.record(first)
	w.are("after a repeated batch", storage.Report{Succeeded: 2, FirstAttempt: 1})
}

func endingsOfSteps(e *env) {
	w, ep := e.watchEndings(), e.endpoint(inTenant("acme"), func(ep *surehook.Endpoint) { ep.Ordered = true })
	ev := e.owned("acme", "order-1")
	e.publishEvent(ev, false, ep)
	for range 2 {
		o := e.success(e.claimOne(ep))
		o.Origin = storage.OriginOf(of(e.s.EventByKey(e.ctx, ev.Key)).in(e))
		e.step(o, 1<<20)
		w.are("after a step", storage.Report{Succeeded: 1, FirstAttempt: 1})
		e.replay(ep, ev.Key)
	}
}

func endingsOfAcknowledgments(e *env) {
	w := e.watchEndings()
	ep := e.endpoint(inTenant("acme"), func(ep *surehook.Endpoint) { ep.URL, ep.Inbox = "", storage.OwnInbox })
	ev := e.person("acme", "")
	ev.DeliverAt = ms(e.clock.Now().Add(time.Hour))
	e.publishEvent(ev, false, ep)
	e.clock.Advance(time.Hour + time.Minute)
	e.finish(e.pull(ep.Inbox, 0, 9).Items...)
	w.are("after the acknowledgment", storage.Report{Succeeded: 1, FirstAttempt: 1})
	e.same("its delay", w.last.Delay.Truncate(time.Second), time.Minute)
}

func endingsOfCancellations(e *env) {
	w, ep := e.watchEndings(), e.endpoint(inTenant("acme"))
	waiting, inFlight := e.acmeDelivery(false, ep), e.acmeDelivery(true, ep)
	e.cancel(waiting)
	e.cancel(inFlight)
	w.are("after the cancellations", storage.Report{Canceled: 2})
	e.record(e.outcome(inFlight, surehook.DecisionComplete))
	w.are("after a late success", storage.Report{Canceled: 1, Succeeded: 1, FirstAttempt: 1})
	e.replay(ep, waiting.EventKey)
	w.are("after a replay", storage.Report{Succeeded: 1, FirstAttempt: 1})
	e.record(e.outcome(e.claimOne(ep), surehook.DecisionFail))
	w.are("after its failure", storage.Report{Succeeded: 1, FirstAttempt: 1, Failed: 1})

	scheduled := e.person("acme", "")
	scheduled.DeliverAt = e.clock.Now().Add(time.Hour)
	e.publishEvent(scheduled, false, ep, e.endpoint(inTenant("acme")))
	of(e.s.CancelEvent(e.ctx, scheduled.Key, nil)).in(e)
	w.are("after canceling an event", storage.Report{Succeeded: 1, FirstAttempt: 1, Failed: 1, Canceled: 2})
}

func endingsWithoutRequests(e *env) {
	w := e.watchEndings()
	disabled, deleted, held := e.endpoint(inTenant("acme")), e.endpoint(inTenant("acme")), e.endpoint(inTenant("acme"))
	e.publishEvent(e.person("acme", ""), false, disabled, deleted)
	test := e.person("acme", "")
	test.About = disabled.ID
	e.publishEvent(test, false, disabled)
	e.enable(disabled, false)
	e.ok(e.s.DeleteEndpoint(e.ctx, deleted.ID, nil))
	of(e.s.EndDeliveries(e.ctx, storage.EndRequest{Endpoint: disabled.Key, Code: surehook.EndpointDisabled, Limit: 9})).in(e)
	of(e.s.EndDeliveries(e.ctx, storage.EndRequest{Endpoint: deleted.Key, Discard: true, Limit: 9})).in(e)
	w.are("after disabling and deleting", storage.Report{Failed: 1, Canceled: 1})
	canceled := of(e.s.ListDeliveries(e.ctx, surehook.DeliveryFilter{Endpoint: deleted.Key, Status: surehook.DeliveryCanceled}, surehook.Page{Limit: 9})).in(e)
	e.same("the deleted endpoint's canceled deliveries", len(canceled), 1)

	e.erase(storage.Erasure{Keys: []int64{e.acmeDelivery(false, held).EventKey}}, 9)
	w.are("after an erasure", storage.Report{Failed: 1, Canceled: 1, Expired: 1})

	delivered := e.acmeDelivery(true, held)
	e.record(e.outcome(delivered, surehook.DecisionComplete))
	e.replay(held, delivered.EventKey)
	e.acmeDelivery(false, held)
	e.clock.Advance(40 * days)
	e.prune(100)
	w.are("after retention", storage.Report{Failed: 1, Canceled: 1, Expired: 2, Succeeded: 1, FirstAttempt: 1})
}
