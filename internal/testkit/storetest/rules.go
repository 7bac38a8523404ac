package storetest

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// These tests cover the fields of requests that keep a call from losing or ending too much.
var ruleTests = map[string]func(*env){
	"Prune/reports the deliveries that it ends":       pruneReportsExpired,
	"PruneTenant/reports the deliveries that it ends": pruneTenantReportsExpired,
	"AdvanceReplay/checks the step's origin":          advanceReplayChecksOrigin,
	"EndReplay/checks the step's origin":              endReplayChecksOrigin,
	"Record/follows the failure limits":               recordFollowsFailureLimits,
	"EndDeliveries/counts by type on request":         endCountsTypes,
	"ExpireDeliveries/counts by type on request":      expireCountsTypes,
}

// tenantEndpoint creates an endpoint for a tenant of its own.
func (e *env) tenantEndpoint() *surehook.Endpoint {
	e.Helper()
	ep := &surehook.Endpoint{ID: e.id("whk"), Tenant: e.id("tenant"), Version: 1, URL: "https://example.com/", EventTypes: []string{"*"}, Enabled: true}
	e.ok(e.s.CreateEndpoint(e.ctx, ep, 0, nil))
	return ep
}

// publishTypes stores an event of each type that occurred an hour ago, with an unclaimed delivery at ep.
func (e *env) publishTypes(ep *surehook.Endpoint, types ...string) {
	e.Helper()
	version, err := e.s.ConfigVersion(e.ctx)
	e.ok(err)
	for _, eventType := range types {
		event := &surehook.Event{ID: e.id("evt"), Type: eventType, Tenant: ep.Tenant, OccurredAt: e.clock.Now().Add(-time.Hour), Data: []byte("1")}
		item := storage.Append{Event: event, Targets: []storage.Target{{EndpointKey: ep.Key}}}
		appended, err := e.s.Append(e.ctx, storage.AppendRequest{Version: version, Items: []storage.Append{item}})
		e.ok(err)
		e.ok(appended[0].Err)
	}
}

func pruneReportsExpired(e *env) {
	e.checkExpired(e.tenantEndpoint(), func(r storage.PruneRequest) (storage.Pruned, error) { return e.s.Prune(e.ctx, r) })
}

func pruneTenantReportsExpired(e *env) {
	ep := e.tenantEndpoint()
	e.checkExpired(ep, func(r storage.PruneRequest) (storage.Pruned, error) { return e.s.PruneTenant(e.ctx, ep.Tenant, r) })
}

func (e *env) checkExpired(ep *surehook.Endpoint, prune func(storage.PruneRequest) (storage.Pruned, error)) {
	e.publishTypes(ep, "a", "a")
	e.clock.Advance(3 * days)
	expired := 0
	for more := true; more; {
		pruned, err := prune(storage.PruneRequest{Before: e.clock.Now().Add(-days), Limit: 100})
		e.ok(err)
		expired += pruned.Expired[ep.Key]
		more = pruned.More
	}
	e.same("expired deliveries", expired, 2)
}

// origins returns the origin of a new job, and some that it is not at.
func (e *env) origins() (current storage.StepOrigin, outdated []storage.StepOrigin) {
	generation := e.s.Lease().Generation
	return storage.StepOrigin{Generation: generation}, []storage.StepOrigin{{Cursor: 1, Generation: generation}, {Generation: generation + 1}}
}

func advanceReplayChecksOrigin(e *env) {
	job := e.job(e.endpoint())
	advance := func(from storage.StepOrigin) int64 {
		_, err := e.s.AdvanceReplay(e.ctx, storage.ReplayStep{ID: job.ID, From: from, Cursor: 7})
		e.ok(err)
		stored, err := e.s.GetReplay(e.ctx, job.ID)
		e.ok(err)
		return stored.Cursor
	}
	current, outdated := e.origins()
	for _, from := range outdated {
		e.same("the cursor after an outdated step", advance(from), int64(0))
	}
	e.same("the cursor after a current step", advance(current), int64(7))
}

func endReplayChecksOrigin(e *env) {
	end := func(job *surehook.Replay, from *storage.StepOrigin) surehook.ReplayState {
		e.ok(e.s.EndReplay(e.ctx, storage.EndReplayRequest{ID: job.ID, State: surehook.ReplayDone, From: from}))
		stored, err := e.s.GetReplay(e.ctx, job.ID)
		e.ok(err)
		return stored.State
	}
	job := e.job(e.endpoint())
	current, outdated := e.origins()
	for _, from := range outdated {
		e.same("the state after an outdated step", end(job, &from), surehook.ReplayRunning)
	}
	e.same("the state after a current step", end(job, &current), surehook.ReplayDone)

	job = e.job(e.endpoint())
	_, err := e.s.AdvanceReplay(e.ctx, FirstStep(e.s, job.ID, 7))
	e.ok(err)
	e.same("the state after a request without an origin", end(job, nil), surehook.ReplayDone)
}

// Two failures that are two hours apart break a rule of one hour, unless less of that time counts.
func recordFollowsFailureLimits(e *env) {
	for limit, wantDisabled := range map[time.Duration]int{time.Minute: 0, 3 * time.Hour: 1} {
		ep := e.endpoint()
		earlier := e.outcome(e.publish(true, ep)[0], surehook.DecisionRetry)
		earlier.Attempt.CreatedAt = e.clock.Now().Add(-2 * time.Hour)
		later := e.outcome(e.publish(true, ep)[0], surehook.DecisionRetry)
		recorded, err := e.s.Record(e.ctx, storage.RecordRequest{
			Outcomes:      []storage.Outcome{earlier, later},
			Rules:         map[int64]storage.HealthRule{ep.Key: {Over: time.Hour}},
			FailureLimits: map[int64]time.Duration{ep.Key: limit},
		})
		e.ok(err)
		e.same("endpoints disabled with a limit of "+limit.String(), len(recorded.Disabled), wantDisabled)
	}
}

func endCountsTypes(e *env) {
	e.checkTypeCounts(func(ep *surehook.Endpoint, countTypes bool) (storage.Ended, error) {
		_, err := e.s.UpdateEndpoint(e.ctx, storage.EndpointChange{ID: ep.ID, Change: func(ep *surehook.Endpoint) error {
			ep.Enabled = false
			return nil
		}})
		e.ok(err)
		return e.s.EndDeliveries(e.ctx, storage.EndRequest{Endpoint: ep.Key, Code: surehook.EndpointDisabled, Limit: 100, CountTypes: countTypes})
	})
}

func expireCountsTypes(e *env) {
	e.checkTypeCounts(func(ep *surehook.Endpoint, countTypes bool) (storage.Ended, error) {
		ended, _, err := e.s.ExpireDeliveries(e.ctx, storage.ExpireRequest{Endpoint: ep.Key, Window: storage.Window{Most: time.Minute}, Limit: 100, CountTypes: countTypes})
		return ended, err
	})
}

func (e *env) checkTypeCounts(end func(ep *surehook.Endpoint, countTypes bool) (storage.Ended, error)) {
	for countTypes, want := range map[bool]map[string]int{false: nil, true: {"a": 2, "b": 1}} {
		ep := e.tenantEndpoint()
		e.publishTypes(ep, "a", "b", "a")
		ended, err := end(ep, countTypes)
		e.ok(err)
		e.same("the ended deliveries", ended, storage.Ended{Total: 3, ByType: want})
	}
}
