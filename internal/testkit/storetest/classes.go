package storetest

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

var classTests = map[string]func(*env){
	"Claim/separates first attempts from retries and replays": withClaimer(claimSeparatesClasses),
	"Claim/newest first keeps the order of a sequence":        withClaimer(claimNewestKeepsOrder),
	"Claim/follows the crash policy":                          withClaimer(claimFollowsCrashPolicy),
	"Claim/followers come with the first row of a sequence":   withClaimer(claimTakesFollowers),
	"Record/an extra attempt does not advance the schedule":   withClaimer(recordExtraAttempt),
}

type claimFunc func(*surehook.Endpoint, storage.CrashPolicy, ...storage.ClaimSelection) []storage.Claim

func withClaimer(test func(*env, claimFunc)) func(*env) {
	return func(e *env) {
		test(e, func(ep *surehook.Endpoint, p storage.CrashPolicy, selections ...storage.ClaimSelection) []storage.Claim {
			for i := range selections {
				selections[i].MaxBytes = 1 << 20
			}
			out, err := e.s.Claim(e.ctx, storage.ClaimRequest{Endpoint: ep.Key, Crashes: p, Ordered: ep.Ordered, Selections: selections})
			e.ok(err)
			return out
		})
	}
}

func claimSeparatesClasses(e *env, take claimFunc) {
	ep, other := e.endpoint(), e.endpoint()
	failed, missed := e.publish(true, ep)[0], e.publish(false, other)[0]
	e.record(e.outcome(failed, surehook.DecisionRetry))
	e.clock.Advance(time.Hour)
	_, err := e.s.Replay(e.ctx, ep.Key, []int64{missed.EventKey}, nil)
	e.ok(err)
	fresh := e.free(ep, 4)

	got := take(ep, storage.DefaultCrashPolicy, storage.ClaimSelection{Class: storage.FirstAttempts, Limit: 1, Newest: true})
	e.same("newest first attempt", claimed(got[0]), []int64{fresh[3].ID})
	got = take(ep, storage.DefaultCrashPolicy, storage.ClaimSelection{Class: storage.FirstAttempts, Limit: 9}, storage.ClaimSelection{Class: storage.Retries, Limit: 1})
	e.same("first attempts", claimed(got[0]), []int64{fresh[0].ID, fresh[1].ID, fresh[2].ID})
	e.same("retries", claimed(got[1]), []int64{failed.ID})
	e.same("more of each class", []bool{got[0].More, got[1].More}, []bool{false, true})
	got = take(ep, storage.DefaultCrashPolicy, storage.ClaimSelection{Class: storage.Retries, Limit: 9})
	e.same("replays", len(got[0].Rows), 1)
}

func claimNewestKeepsOrder(e *env, take claimFunc) {
	ep := e.endpoint(func(ep *surehook.Endpoint) { ep.Ordered = true })
	var ids, got []int64
	for range 3 {
		ev := e.event()
		ev.Owner = "order-1"
		ids = append(ids, e.append(storage.Append{Event: ev, Targets: []storage.Target{{EndpointKey: ep.Key, Ordered: true}}})[0].Deliveries[0].ID)
	}
	for range 4 {
		got = append(got, claimed(take(ep, storage.DefaultCrashPolicy, storage.ClaimSelection{Class: storage.FirstAttempts, Limit: 1, Newest: true})[0])...)
	}
	e.same("claimed", got, ids[:1])
}

func claimTakesFollowers(e *env, take claimFunc) {
	ep := e.orderedEndpoint()
	rows := e.ordered("order-1", 6, ep)
	next := func(limit, followers int) (out []storage.Delivery) {
		for range 10 {
			c := take(ep, storage.DefaultCrashPolicy, storage.ClaimSelection{Class: storage.AnyClass, Limit: limit, Followers: followers})[0]
			for i, r := range c.Rows {
				e.same("follows", r.Follows, i > 0)
				out = append(out, r.Delivery)
			}
		}
		return out
	}
	expect := func(what string, got, want []storage.Delivery) {
		e.same(what, len(got), len(want))
		for i := range min(len(got), len(want)) {
			e.same(what, got[i].ID, want[i].ID)
		}
	}
	got := next(9, 2)
	expect("rows within Followers", got, rows[:3])
	retry := e.outcome(got[2], surehook.DecisionRetry)
	e.record(e.outcome(got[0], surehook.DecisionComplete), e.outcome(got[1], surehook.DecisionRelease), retry)
	got = next(9, 9)
	expect("rows before one that is not due", got, rows[1:2])
	e.record(e.outcome(got[0], surehook.DecisionComplete))
	expect("rows behind a retry", next(9, 9), nil)
	e.clock.Advance(retry.Wait)
	expect("parked rows within Limit", next(3, 9), rows[2:5])
}

func claimFollowsCrashPolicy(e *env, take claimFunc) {
	ep, all := e.endpoint(), storage.ClaimSelection{Class: storage.FirstAttempts, Limit: 9}
	e.free(ep, 3)
	for range 5 {
		e.same("claimed together below IsolateFrom", len(take(ep, storage.CrashPolicy{IsolateFrom: 6, DeferFrom: 8}, all)[0].Rows), 3)
		e.reopen()
	}
	got := take(ep, storage.CrashPolicy{IsolateFrom: 3, DeferFrom: 5}, all)[0]
	e.same("deferred rows, more, no next time", []any{len(got.Rows), got.More, got.Next.IsZero()}, []any{0, false, false})
	for _, want := range []int{1, 0} {
		e.same("isolated rows", len(take(ep, storage.CrashPolicy{IsolateFrom: 5, DeferFrom: 8}, all)[0].Rows), want)
	}
}

func recordExtraAttempt(e *env, _ claimFunc) {
	ep := e.endpoint()
	d := e.publish(true, ep)[0]
	for _, step := range []struct {
		extra bool
		first int
	}{{true, 2}, {false, 2}, {true, 3}} {
		o := e.outcome(d, surehook.DecisionRetry)
		o.Extra = step.extra
		e.record(o)
		e.record(o) // a repeated write changes nothing
		e.clock.Advance(o.Wait)
		attempts := d.Attempt + 1
		d = e.claimOne(ep)
		e.same("attempt and start of the schedule", []int{d.Attempt, d.FirstAttempt}, []int{attempts, step.first})
	}
	e.same("first success", e.arrived(e.outcome(d, surehook.DecisionComplete)), []bool{true})
}
