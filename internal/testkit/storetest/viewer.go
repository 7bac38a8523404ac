package storetest

import (
	"maps"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/text/count"
)

// What listings show to who sees some endpoints only.

var viewerTests = map[string]func(*env){
	"Scopes/a viewer's dead letters":     viewerLetters,
	"Scopes/a viewer's replays":          viewerReplays,
	"Scopes/a viewer's events by status": viewerEvents,
	"Scopes/what became of events":       fates,
}

// world is an endpoint of each scope, by what it belongs to, and one that is deleted.
func (e *env) world() map[string]*surehook.Endpoint {
	e.Helper()
	e.tenant("t1", "p")
	e.tenant("t2", "q")
	eps := map[string]*surehook.Endpoint{"platform": e.endpoint()}
	for _, of := range []string{"p", "q"} {
		eps[of] = e.endpoint(func(ep *surehook.Endpoint) { ep.Partner = of })
	}
	for _, of := range []string{"t1", "t2", "t3"} {
		eps[of] = e.endpoint(func(ep *surehook.Endpoint) { ep.Tenant = of })
	}
	eps["deleted"] = e.endpoint(func(ep *surehook.Endpoint) { ep.Tenant = "t1" })
	return eps
}

// views are viewers, and what they see of a world.
var views = map[surehook.Viewer][]string{
	{}:                      {"deleted", "p", "platform", "q", "t1", "t2", "t3"},
	{Tenant: "t1"}:          {"t1"},
	{Tenant: "t3"}:          {"t3"},
	{Tenant: "nobody"}:      nil,
	{Partner: "p"}:          {"p", "t1"},
	{Partner: "q"}:          {"q", "t2"},
	{Partner: "none of it"}: nil,
}

// historyViews is views for deliveries, which stay visible after their endpoint is deleted.
func historyViews() map[surehook.Viewer][]string {
	withDeleted := maps.Clone(views)
	for v, names := range views {
		if slices.Contains(names, "t1") && !slices.Contains(names, "deleted") {
			withDeleted[v] = append([]string{"deleted"}, names...)
		}
	}
	return withDeleted
}

// viewed holds the endpoints that a listing tells of against each view.
func (e *env) viewed(eps map[string]*surehook.Endpoint, list func(surehook.Viewer) []int64) {
	e.Helper()
	e.viewedAs(views, eps, list)
}

func (e *env) viewedAs(views map[surehook.Viewer][]string, eps map[string]*surehook.Endpoint, list func(surehook.Viewer) []int64) {
	e.Helper()
	for v, want := range views {
		var got []string
		for _, key := range list(v) {
			for name, ep := range eps {
				if ep.Key == key {
					got = append(got, name)
				}
			}
		}
		slices.Sort(got)
		e.same(v.Tenant+v.Partner, got, want)
	}
}

func viewerLetters(e *env) {
	eps := e.world()
	for _, ep := range eps {
		e.record(e.outcome(e.publish(true, ep)[0], surehook.DecisionFail))
	}
	e.ok(e.s.DeleteEndpoint(e.ctx, eps["deleted"].ID, nil))
	e.viewedAs(historyViews(), eps, func(v surehook.Viewer) (keys []int64) {
		got, err := e.s.ListDeadLetters(e.ctx, surehook.DeadLetterFilter{For: v}, surehook.Page{Limit: 10})
		e.ok(err)
		for _, l := range got {
			keys = append(keys, l.EndpointKey)
		}
		return keys
	})
}

func viewerReplays(e *env) {
	eps := e.world()
	for _, ep := range eps {
		e.job(ep)
	}
	e.ok(e.s.DeleteEndpoint(e.ctx, eps["deleted"].ID, nil))
	e.viewed(eps, func(v surehook.Viewer) (keys []int64) {
		got, err := e.s.ListReplays(e.ctx, 0, v, surehook.Page{Limit: 10})
		e.ok(err)
		for _, r := range got {
			keys = append(keys, r.EndpointKey)
		}
		return keys
	})
	got, err := e.s.ListReplays(e.ctx, eps["q"].Key, surehook.Viewer{Partner: "p"}, surehook.Page{Limit: 10})
	e.ok(err)
	e.same("of another's endpoint", len(got), 0)
}

// Of one event at all endpoints each viewer is told by what became of it at those
// that it sees, and once, wherever others stand among them.
func viewerEvents(e *env) {
	eps := e.world()
	at := []*surehook.Endpoint{eps["platform"], eps["p"], eps["t1"], eps["q"], eps["t2"]}
	decide := map[string]surehook.Decision{"t1": surehook.DecisionComplete, "t2": surehook.DecisionFail, "p": surehook.DecisionFail, "q": surehook.DecisionRetry}
	ds := e.publish(true, at...)
	for name, decision := range decide {
		for i, ep := range at {
			if ep == eps[name] {
				e.record(e.outcome(ds[i], decision))
			}
		}
	}
	for v, want := range map[surehook.Viewer][]surehook.DeliveryStatus{
		{}:                 {surehook.Pending, surehook.Succeeded, surehook.Dead},
		{Tenant: "t1"}:     {surehook.Succeeded},
		{Tenant: "t2"}:     {surehook.Dead},
		{Tenant: "t3"}:     nil,
		{Partner: "p"}:     {surehook.Succeeded, surehook.Dead},
		{Partner: "q"}:     {surehook.Pending, surehook.Dead},
		{Partner: "other"}: nil,
	} {
		var got []surehook.DeliveryStatus
		for _, status := range []surehook.DeliveryStatus{surehook.Pending, surehook.Succeeded, surehook.Dead} {
			n := len(e.events(surehook.EventFilter{Status: status, For: v}))
			if n > 1 {
				e.Errorf("%v: listed %d times", v, n)
			}
			if n > 0 {
				got = append(got, status)
			}
		}
		e.same("status "+v.Tenant+v.Partner, got, want)
	}
	e.same("at one endpoint", len(e.events(surehook.EventFilter{Status: surehook.Succeeded, Endpoint: eps["t1"].Key, For: surehook.Viewer{Tenant: "t1"}})), 1)
	e.same("at another's", len(e.events(surehook.EventFilter{Status: surehook.Succeeded, Endpoint: eps["t1"].Key, For: surehook.Viewer{Tenant: "t2"}})), 0)
}

// What became of events is what the listing of their deliveries says, at those endpoints
// that a viewer sees.
func fates(e *env) {
	eps := e.world()
	at := []*surehook.Endpoint{eps["platform"], eps["p"], eps["t1"], eps["q"], eps["t2"], eps["t3"]}
	ds := e.publish(true, at...)
	for i, decision := range []surehook.Decision{surehook.DecisionComplete, surehook.DecisionFail, surehook.DecisionComplete, surehook.DecisionRetry, surehook.DecisionFail} { // and t3's was never tried
		e.record(e.outcome(ds[i], decision))
	}
	e.ok(func() error {
		for _, l := range e.letters() {
			if l.EndpointKey == eps["t2"].Key { // without its letter it is dead all the same
				_, err := e.s.DiscardDeadLetters(e.ctx, []int64{l.Key}, nil)
				return err
			}
		}
		return nil
	}())
	event, nobodys := ds[0].EventKey, e.append(storage.Append{Event: e.event()})[0].EventKey
	test := e.outcome(storage.Delivery{EventKey: nobodys, EndpointKey: eps["t1"].Key}, surehook.DecisionRecordOnly)
	test.Attempt.Test = true
	e.record(test)
	fates := func(of surehook.Viewer, most int) map[int64]storage.DeliveryCounts {
		e.Helper()
		got, err := e.s.CountDeliveries(e.ctx, []int64{event, nobodys}, of, most)
		e.ok(err)
		return got
	}
	for v, want := range map[surehook.Viewer]storage.DeliveryCounts{
		{}:                 {Pending: count.Exact(2), Succeeded: count.Exact(2), Dead: count.Exact(2)},
		{Tenant: "t1"}:     {Succeeded: count.Exact(1)},
		{Tenant: "t2"}:     {Dead: count.Exact(1)},
		{Tenant: "t3"}:     {Pending: count.Exact(1)},
		{Partner: "p"}:     {Succeeded: count.Exact(1), Dead: count.Exact(1)},
		{Partner: "q"}:     {Pending: count.Exact(1), Dead: count.Exact(1)},
		{Partner: "other"}: {},
	} {
		got := fates(v, 100)
		e.same("seen by "+v.Tenant+v.Partner, got[event], want)
		e.same("of a test", got[nobodys], storage.DeliveryCounts{})
	}
	bounded := fates(surehook.Viewer{}, 1)[event]
	e.same("bounded", []count.Count{bounded.Pending, bounded.Succeeded}, []count.Count{count.Of(1, true), count.Of(1, true)})
	_, err := e.s.Replay(e.ctx, eps["platform"].Key, []int64{event}, nil)
	e.ok(err)
	e.same("one is delivered again", fates(surehook.Viewer{}, 100)[event], storage.DeliveryCounts{Pending: count.Exact(2), Succeeded: count.Exact(2), Dead: count.Exact(2), Replaying: count.Exact(1)})
	e.ok(e.s.DeleteEndpoint(e.ctx, eps["t1"].ID, nil))
	e.same("at one that is deleted", fates(surehook.Viewer{Tenant: "t1"}, 100)[event], storage.DeliveryCounts{Succeeded: count.Exact(1)})
}
