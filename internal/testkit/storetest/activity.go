package storetest

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/text/count"
)

var activityTests = map[string]func(*env){
	"Activity/the largest backlog comes first":        withActivity(troubledOrder),
	"Activity/a viewer sees only its own trouble":     withActivity(troubledScope),
	"Activity/the success rate is of recent attempts": withActivity(recentRate),
	"Activity/the last success precedes the failures": withActivity(lastSuccess),
	"Activity/scheduled events can be hidden":         withActivity(hiddenBacklog),
	"Activity/an endpoint is unproven until it works": withActivity(unprovenEndpoints),
	"Activity/a tenant sums its endpoints":            withActivity(tenantSums),
	"Activity/a large tenant hides no other":          withActivity(largeTenant),
	"Activity/why deliveries are pending":             withActivity(pendingCauses),
}

func withActivity(test func(*env, storage.Activity)) func(*env) {
	return func(e *env) { test(e, e.s) }
}

// attempt publishes n events to an endpoint, and records one attempt of each a second later.
func (e *env) attempt(ep *surehook.Endpoint, n int, decision surehook.Decision) {
	e.Helper()
	var deliveries []storage.Delivery
	for range n {
		deliveries = append(deliveries, e.publish(true, ep)...)
	}
	e.clock.Advance(time.Second)
	var outcomes []storage.Outcome
	for _, d := range deliveries {
		outcomes = append(outcomes, e.outcome(d, decision))
	}
	e.record(outcomes...)
}

func (e *env) disableFor(ep *surehook.Endpoint, reason string) {
	e.Helper()
	_, err := e.s.UpdateEndpoint(e.ctx, storage.EndpointChange{ID: ep.ID, Change: func(ep *surehook.Endpoint) error {
		ep.Enabled = false
		ep.DisabledReason = reason
		return nil
	}})
	e.ok(err)
}

func (e *env) troubled(activity storage.Activity, v surehook.Viewer, limit int) []int64 {
	e.Helper()
	keys, err := activity.TroubledEndpoints(e.ctx, v, limit)
	e.ok(err)
	return keys
}

func (e *env) activityOf(activity storage.Activity, v surehook.Viewer, ep *surehook.Endpoint) storage.EndpointActivity {
	e.Helper()
	found, err := activity.EndpointActivity(e.ctx, v, []int64{ep.Key})
	e.ok(err)
	return found[ep.Key]
}

func troubledOrder(e *env, activity storage.Activity) {
	e.attempt(e.endpoint(), 1, surehook.DecisionComplete)
	e.disableFor(e.endpoint(), surehook.ReasonManual)
	e.same("healthy and manually disabled endpoints", e.troubled(activity, surehook.Viewer{}, 10), []int64(nil))

	exhausted := e.endpoint()
	e.attempt(exhausted, 1, surehook.DecisionFail)
	small := e.endpoint()
	e.attempt(small, 1, surehook.DecisionRetry)
	large := e.endpoint()
	e.attempt(large, 3, surehook.DecisionRetry)
	gone := e.endpoint()
	e.disableFor(gone, surehook.ReasonGone)
	deleted := e.endpoint()
	e.attempt(deleted, 4, surehook.DecisionRetry)
	e.ok(e.s.DeleteEndpoint(e.ctx, deleted.ID, nil))
	behind := e.endpoint()
	e.publish(false, behind)
	e.publish(false, behind)
	e.same("before a delivery is overdue", e.troubled(activity, surehook.Viewer{}, 10), []int64{large.Key, small.Key, gone.Key, exhausted.Key})

	e.clock.Advance(storage.OverdueAfter + time.Second)
	keys := e.troubled(activity, surehook.Viewer{}, 3)
	e.same("the worst three", keys, []int64{large.Key, behind.Key, small.Key})
	endpoints, err := activity.EndpointsWithKeys(e.ctx, []int64{large.Key, deleted.Key, small.Key})
	e.ok(err)
	e.same("the number of endpoints that are not deleted", len(endpoints), 2)
	e.same("their order", []string{endpoints[0].ID, endpoints[1].ID}, []string{large.ID, small.ID})
}

func troubledScope(e *env, activity storage.Activity) {
	e.ok(e.s.PutTenant(e.ctx, &surehook.Tenant{ID: "acme", Partner: "reseller"}, nil))
	troubledIn := func(tenant string) []int64 {
		ofTenant := inTenant(tenant)
		failing := e.endpoint(ofTenant)
		e.attempt(failing, 2, surehook.DecisionRetry)
		behind := e.endpoint(ofTenant)
		e.publish(false, behind)
		return []int64{failing.Key, behind.Key}
	}
	own := troubledIn("acme")
	others := troubledIn("globex")
	e.clock.Advance(storage.OverdueAfter + time.Second)
	e.same("the tenant's view", e.troubled(activity, surehook.Viewer{Tenant: "acme"}, 10), own)
	e.same("its partner's view", e.troubled(activity, surehook.Viewer{Partner: "reseller"}, 10), own)
	e.same("the view of a tenant without endpoints", e.troubled(activity, surehook.Viewer{Tenant: "initech"}, 10), []int64(nil))

	both, err := activity.EndpointsWithKeys(e.ctx, []int64{own[0], others[0]})
	e.ok(err)
	visible, err := activity.VisibleEndpoints(e.ctx, surehook.Viewer{Partner: "reseller"}, []string{both[0].ID, both[1].ID, "whk_unknown"})
	e.ok(err)
	e.same("the endpoints that the partner can name", visible, map[int64]string{own[0]: both[0].ID})
}

func recentRate(e *env, activity storage.Activity) {
	ep := e.endpoint()
	e.same("without attempts", e.activityOf(activity, surehook.Viewer{}, ep), storage.EndpointActivity{})
	e.attempt(ep, 7, surehook.DecisionRetry)
	e.attempt(ep, storage.RecentAttempts-5, surehook.DecisionComplete)
	want := storage.EndpointActivity{Pending: count.Exact(7), Attempts: storage.RecentAttempts, Succeeded: storage.RecentAttempts - 5, LastSuccess: e.clock.Now()}
	e.same("the newest attempts", e.activityOf(activity, surehook.Viewer{}, ep), want)

	e.clock.Advance(storage.RecentPeriod + time.Second)
	test := e.outcome(storage.Delivery{EventKey: e.publish(true, e.endpoint())[0].EventKey, EndpointKey: ep.Key}, surehook.DecisionRecordOnly)
	test.Attempt.Test = true
	e.record(test)
	want.Attempts = 0
	want.Succeeded = 0
	e.same("after a day with only a test", e.activityOf(activity, surehook.Viewer{}, ep), want)
}

func lastSuccess(e *env, activity storage.Activity) {
	ep := e.endpoint()
	e.attempt(ep, 1, surehook.DecisionComplete)
	e.clock.Advance(time.Hour)
	e.attempt(ep, 1, surehook.DecisionComplete)
	want := storage.EndpointActivity{Attempts: storage.RecentAttempts, LastSuccess: e.clock.Now()}
	e.clock.Advance(time.Hour)
	e.attempt(ep, storage.RecentAttempts+1, surehook.DecisionFail)
	e.same("after a long run of failures", e.activityOf(activity, surehook.Viewer{}, ep), want)
}

func hiddenBacklog(e *env, activity storage.Activity) {
	ep := e.endpoint()
	e.publish(false, ep)
	later := e.event()
	later.DeliverAt = e.clock.Now().Add(time.Hour)
	e.publishEvent(later, false, ep)
	e.same("the publisher's count", e.activityOf(activity, surehook.Viewer{}, ep).Pending, count.Exact(2))
	e.same("the receiver's count", e.activityOf(activity, surehook.Viewer{HideScheduled: true}, ep).Pending, count.Exact(1))
}

func unprovenEndpoints(e *env, activity storage.Activity) {
	e.endpoint()
	e.attempt(e.endpoint(), 1, surehook.DecisionComplete)
	e.attempt(e.endpoint(), 1, surehook.DecisionFail)
	got, err := activity.CountEndpoints(e.ctx, surehook.Viewer{})
	e.ok(err)
	e.same("the counts", got, storage.EndpointCounts{Healthy: 2, Degraded: 1, DeadLetters: 1, Unproven: 1})
}

func inTenant(tenant string) func(*surehook.Endpoint) {
	return func(ep *surehook.Endpoint) { ep.Tenant = tenant }
}

func pausedEndpoint(ep *surehook.Endpoint) { ep.Limits.Paused = true }

func tenantSums(e *env, activity storage.Activity) {
	acme := inTenant("acme")
	e.endpoint(acme)
	e.disableFor(e.endpoint(acme), surehook.ReasonGone)
	e.publish(false, e.endpoint(acme, pausedEndpoint))
	e.attempt(e.endpoint(acme), 2, surehook.DecisionRetry)
	unreliable := e.endpoint(acme)
	e.attempt(unreliable, 3, surehook.DecisionFail)
	e.attempt(unreliable, 17, surehook.DecisionComplete)
	failedOnce := e.endpoint(inTenant("globex"))
	e.attempt(failedOnce, 1, surehook.DecisionFail)
	e.attempt(failedOnce, 1, surehook.DecisionComplete)

	got, err := activity.TenantActivity(e.ctx, surehook.Viewer{}, []string{"acme", "globex", "initech"})
	e.ok(err)
	e.same("the tenants", got, map[string]storage.TenantActivity{
		"acme":   {Endpoints: 5, Disabled: 1, Paused: 1, Degraded: 1, Unproven: 1, Unreliable: 1, Pending: count.Exact(3)},
		"globex": {Endpoints: 1},
	})
}

func largeTenant(e *env, activity storage.Activity) {
	for range storage.MaxTenantEndpoints + 1 {
		e.endpoint(inTenant("acme"))
	}
	e.endpoint(inTenant("globex"))
	got, err := activity.TenantActivity(e.ctx, surehook.Viewer{}, []string{"acme", "globex"})
	e.ok(err)
	e.same("the tenants", got, map[string]storage.TenantActivity{
		"acme":   {Endpoints: storage.MaxTenantEndpoints, Unproven: storage.MaxTenantEndpoints, Pending: count.Of(0, true), More: true},
		"globex": {Endpoints: 1, Unproven: 1},
	})
}

func pendingCauses(e *env, activity storage.Activity) {
	retrying := e.endpoint(inTenant("acme"))
	failing := e.endpoint()
	e.attempt(failing, 1, surehook.DecisionFail)
	d := e.publish(true, retrying, failing, e.endpoint(pausedEndpoint), e.endpoint())[0]
	e.record(e.outcome(d, surehook.DecisionRetry))
	causes := func(v surehook.Viewer) storage.PendingCauses {
		found, err := activity.PendingCauses(e.ctx, v, []int64{d.EventKey}, 100)
		e.ok(err)
		return found[d.EventKey]
	}
	e.same("the platform's view", causes(surehook.Viewer{}), storage.PendingCauses{Paused: 1, Retrying: 1, BehindFailures: 1})
	e.same("the tenant's view", causes(surehook.Viewer{Tenant: "acme"}), storage.PendingCauses{Retrying: 1})
}
