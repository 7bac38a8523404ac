package storetest

import (
	"math/bits"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

var attemptFeedTests = map[string]func(*env){
	"AttemptFeed/pages merge the endpoints in key order":    followAttempts,
	"AttemptFeed/an attempt that is stored late follows":    followLateAttempts,
	"AttemptFeed/a viewer keeps only its deleted endpoints": followDeletedEndpoints,
}

// follow returns the keys of all attempts after a cursor, which it reads in pages.
func (e *env) follow(v surehook.Viewer, after int64, limit int) (keys []int64) {
	e.clock.Advance(time.Hour) // past any horizon
	for {
		page := of(e.s.FollowAttempts(e.ctx, v, after, limit)).in(e)
		for _, a := range page {
			keys, after = append(keys, a.Key), a.Key
		}
		e.same("a page within its limit", len(page) <= limit, true)
		if len(page) < limit {
			return keys
		}
	}
}

// succeedAt records a success of a new event, and returns its attempt's key.
func (e *env) succeedAt(ep *surehook.Endpoint) int64 {
	o := e.outcome(e.publish(true, ep)[0], surehook.DecisionComplete)
	e.record(o)
	return o.Attempt.Key
}

func followAttempts(e *env) {
	endpoints := []*surehook.Endpoint{e.endpoint(), e.endpoint(), e.endpoint(), e.endpoint(), e.endpoint()}
	var keys []int64
	for i := range uint(40) { // each endpoint has half the attempts of the one before
		keys = append(keys, e.succeedAt(endpoints[bits.TrailingZeros(i+1)%len(endpoints)]))
		if i%15 == 0 {
			e.clock.Advance(10 * days)
		}
	}
	slices.Sort(keys)
	for _, limit := range []int{1, 3, 9, 20, 100} {
		e.same("all attempts", e.follow(surehook.Viewer{}, 0, limit), keys)
	}
}

func followLateAttempts(e *env) {
	ep := e.endpoint()
	late := e.outcome(e.publish(true, ep)[0], surehook.DecisionComplete)
	cursor := e.succeedAt(ep)
	late.Attempt.Key = cursor - 1 // from a try that stored nothing
	e.same("before it is stored", e.follow(surehook.Viewer{}, 0, 9), []int64{cursor})
	e.record(late)
	e.record(late)
	e.same("after it is stored", e.follow(surehook.Viewer{}, cursor, 9), []int64{late.Attempt.Key})
}

func followDeletedEndpoints(e *env) {
	e.tenant("acme", "north")
	ep := e.endpoint(func(ep *surehook.Endpoint) { ep.Tenant = "acme" })
	since := e.clock.Now()
	key := e.succeedAt(ep)
	e.succeedAt(e.endpoint())
	e.ok(e.s.DeleteEndpoint(e.ctx, ep.ID, nil))
	check := func(v surehook.Viewer, want ...int64) {
		e.Helper()
		e.same("the attempts", e.follow(v, 0, 9), want)
		stats := of(e.s.AttemptStats(e.ctx, storage.StatsFilter{For: v}, since, since.Add(time.Hour), time.Hour)).in(e)
		e.same("the statistics", stats[0].Attempts, int64(len(want)))
	}
	check(surehook.Viewer{Tenant: "acme"}, key)
	check(surehook.Viewer{Partner: "north"}, key)
	check(surehook.Viewer{Tenant: "other"})

	e.ok(e.s.DeleteTenant(e.ctx, "acme", nil))
	e.tenant("acme", "north")
	check(surehook.Viewer{Tenant: "acme"})
	check(surehook.Viewer{Partner: "north"})
}
