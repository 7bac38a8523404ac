package storage_test

import (
	"context"
	"fmt"
	"maps"
	"os"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

func TestMain(m *testing.M) { os.Exit(pgserver.Main(m)) }

// fixture is a built-in store, and the adapter over a wrapper around it.
type fixture struct {
	t       *testing.T
	store   storage.Store
	guarded storage.Guarded
	created int // IDs so far
}

// eachRule runs subtests on one store of each kind. Every subtest creates its own endpoint.
func eachRule(t *testing.T, tests map[string]func(*fixture)) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) {
		store := enginetest.Open(t, dsn)
		f := &fixture{store: store, guarded: storage.Guard(store)}
		for name, test := range tests {
			t.Run(name, func(t *testing.T) {
				f.t = t
				test(f)
			})
		}
	})
}

func (f *fixture) check(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fixture) newID(prefix string) string {
	f.created++
	return fmt.Sprintf("%s_%026d", prefix, f.created)
}

// endpoint creates an endpoint for a tenant of its own.
func (f *fixture) endpoint() *surehook.Endpoint {
	f.t.Helper()
	ep := &surehook.Endpoint{ID: f.newID("whk"), Tenant: f.newID("tenant"), Version: 1, URL: "https://example.com/", EventTypes: []string{"*"}, Enabled: true}
	f.check(f.store.CreateEndpoint(f.t.Context(), ep, 0, nil))
	return ep
}

// publish stores an event of each type that occurred an hour ago, with a free delivery at ep.
func (f *fixture) publish(ep *surehook.Endpoint, types ...string) (deliveries []storage.Delivery) {
	f.t.Helper()
	_, version, err := storage.ChangedEndpoints(f.t.Context(), f.store, 0)
	f.check(err)
	for _, eventType := range types {
		event := &surehook.Event{ID: f.newID("evt"), Type: eventType, Tenant: ep.Tenant, OccurredAt: time.Now().Add(-time.Hour), Data: []byte("1")}
		appended, err := f.store.Append(f.t.Context(), version, []storage.Append{{Event: event, Targets: []storage.Target{{EndpointKey: ep.Key}}}})
		f.check(err)
		f.check(appended[0].Err)
		deliveries = append(deliveries, appended[0].Deliveries...)
	}
	return deliveries
}

func (f *fixture) disable(ep *surehook.Endpoint) {
	f.t.Helper()
	_, err := f.store.UpdateEndpoint(f.t.Context(), ep.ID, func(ep *surehook.Endpoint) error {
		ep.Enabled = false
		return nil
	}, nil)
	f.check(err)
}

func TestRulesReachABuiltInStoreThroughAWrapper(t *testing.T) {
	eachRule(t, map[string]func(*fixture){
		"Prune":         pruneFollowsExpiry,
		"PruneTenant":   pruneTenantFollowsExpiry,
		"AdvanceReplay": advanceReplayChecksOrigin,
		"EndReplay":     endReplayChecksOrigin,
		"Record":        recordFollowsFailureLimits,
		"End":           endCountsTypes,
		"Expire":        expireCountsTypes,
	})
}

func pruneFollowsExpiry(f *fixture) {
	f.checkExpiry(f.endpoint(), func(expiry storage.Expiry) (int64, bool, error) {
		return f.guarded.Prune(f.t.Context(), time.Now().Add(48*time.Hour), 100, expiry)
	})
}

func pruneTenantFollowsExpiry(f *fixture) {
	ep := f.endpoint()
	f.checkExpiry(ep, func(expiry storage.Expiry) (int64, bool, error) {
		return f.guarded.PruneTenant(f.t.Context(), ep.Tenant, time.Now().Add(48*time.Hour), 100, expiry)
	})
}

// checkExpiry expects a step to report the delivery that it ends.
func (f *fixture) checkExpiry(ep *surehook.Endpoint, prune func(storage.Expiry) (int64, bool, error)) {
	f.publish(ep, "a")
	reported := false
	expiry := storage.Expiry{Expired: func(endpoint int64, _ int) { reported = reported || endpoint == ep.Key }}
	for more := true; more && !reported; {
		var err error
		_, more, err = prune(expiry)
		f.check(err)
	}
	if !reported {
		f.t.Error("the store did not report the expired delivery")
	}
}

// startReplay returns a running job, its origin, and origins that it is not at.
func (f *fixture) startReplay() (job *surehook.Replay, current storage.StepOrigin, outdated []storage.StepOrigin) {
	job = &surehook.Replay{ID: f.newID("rpl"), EndpointKey: f.endpoint().Key, State: surehook.ReplayRunning}
	f.check(f.store.CreateReplay(f.t.Context(), job, nil))
	generation := f.store.Lease().Generation
	return job, storage.StepOrigin{Generation: generation}, []storage.StepOrigin{{Cursor: 1, Generation: generation}, {Generation: generation + 1}}
}

func (f *fixture) replay(id string) *surehook.Replay {
	f.t.Helper()
	job, err := f.store.GetReplay(f.t.Context(), id)
	f.check(err)
	return job
}

func advanceReplayChecksOrigin(f *fixture) {
	job, current, outdated := f.startReplay()
	advance := func(from storage.StepOrigin, want int64) {
		job.Cursor = 7
		f.check(f.guarded.AdvanceReplay(f.t.Context(), job, nil, from))
		if got := f.replay(job.ID).Cursor; got != want {
			f.t.Errorf("the cursor is %d after a step from %+v, want %d", got, from, want)
		}
	}
	for _, from := range outdated {
		advance(from, 0)
	}
	advance(current, 7)
}

func endReplayChecksOrigin(f *fixture) {
	job, current, outdated := f.startReplay()
	end := func(from storage.StepOrigin, want surehook.ReplayState) {
		f.check(f.guarded.EndReplay(f.t.Context(), job.ID, surehook.ReplayDone, "", from))
		if got := f.replay(job.ID).State; got != want {
			f.t.Errorf("the job is %s after a final step from %+v, want %s", got, from, want)
		}
	}
	for _, from := range outdated {
		end(from, surehook.ReplayRunning)
	}
	end(current, surehook.ReplayDone)

	job, current, _ = f.startReplay()
	job.Cursor = 7
	f.check(f.guarded.AdvanceReplay(f.t.Context(), job, nil, current))
	f.check(f.guarded.AbortReplay(f.t.Context(), job.ID, surehook.ReplayCancelled, "", nil))
	if got := f.replay(job.ID).State; got != surehook.ReplayCancelled {
		f.t.Errorf("the job is %s after AbortReplay, want %s at any cursor", got, surehook.ReplayCancelled)
	}
}

// Two failures that are two hours apart break a rule of one hour, unless less of that time counts.
func recordFollowsFailureLimits(f *fixture) {
	for limit, wantDisabled := range map[time.Duration]int{time.Minute: 0, 3 * time.Hour: 1} {
		ep := f.endpoint()
		f.publish(ep, "a", "a")
		claimed, err := storetest.ClaimOldest(f.t.Context(), f.store, ep.Key, 2, 1<<20)
		f.check(err)
		var outcomes []storage.Outcome
		for i, row := range claimed.Rows {
			attempt := &surehook.Attempt{ID: f.newID("dlv"), EventKey: row.Delivery.EventKey, EndpointKey: ep.Key, Number: 1, Status: surehook.AttemptFailed,
				Code: surehook.Status5xx, HTTPStatus: 503, CreatedAt: time.Now().Add(time.Duration(i-1) * 2 * time.Hour)}
			outcomes = append(outcomes, storage.Outcome{Delivery: row.Delivery, Decision: surehook.DecisionRetry, Attempt: attempt, Version: ep.Version})
		}
		rules := map[int64]storage.HealthRule{ep.Key: {Over: time.Hour}}
		recorded, err := f.guarded.Record(f.t.Context(), outcomes, rules, map[int64]time.Duration{ep.Key: limit})
		f.check(err)
		if got := len(recorded.Disabled); got != wantDisabled {
			f.t.Errorf("%d endpoints were disabled with a limit of %s, want %d", got, limit, wantDisabled)
		}
	}
}

func endCountsTypes(f *fixture) {
	f.checkCounting(func(guarded storage.Guarded, ep *surehook.Endpoint, counting storage.Counting) (storage.Ended, error) {
		f.disable(ep)
		return guarded.End(f.t.Context(), ep.Key, surehook.EndpointDisabled, false, true, 100, counting)
	})
}

func expireCountsTypes(f *fixture) {
	f.checkCounting(func(guarded storage.Guarded, ep *surehook.Endpoint, counting storage.Counting) (storage.Ended, error) {
		ended, _, err := guarded.Expire(f.t.Context(), ep.Key, storage.Window{Most: time.Minute}, storage.QueuePosition{}, 100, counting)
		return ended, err
	})
}

func (f *fixture) checkCounting(end func(storage.Guarded, *surehook.Endpoint, storage.Counting) (storage.Ended, error)) {
	for _, c := range []struct {
		name     string
		guarded  storage.Guarded
		counting storage.Counting
		want     map[string]int
	}{
		{"the total", f.guarded, storage.CountTotal, nil},
		{"by type", f.guarded, storage.CountByType, map[string]int{"a": 2, "b": 1}},
		{"by type in a custom store", storage.Guard(customStore{f.store}), storage.CountByType, map[string]int{"": 3}},
	} {
		ep := f.endpoint()
		f.publish(ep, "a", "b", "a")
		ended, err := end(c.guarded, ep, c.counting)
		f.check(err)
		if ended.Total != 3 || !maps.Equal(ended.ByType, c.want) {
			f.t.Errorf("counting %s: got %+v, want a total of 3 and the types %v", c.name, ended, c.want)
		}
	}
}

// customStore ignores the context's values, like a store that was written from scratch.
type customStore struct{ storage.Store }

func (c customStore) EndDeliveries(_ context.Context, endpoint int64, code surehook.Code, dueOnly, letters bool, limit int) (int, error) {
	return c.Store.EndDeliveries(context.Background(), endpoint, code, dueOnly, letters, limit)
}

func (c customStore) ExpireDeliveries(_ context.Context, endpoint int64, w storage.Window, after storage.QueuePosition, limit int) (int, storage.QueuePosition, error) {
	return c.Store.ExpireDeliveries(context.Background(), endpoint, w, after, limit)
}
