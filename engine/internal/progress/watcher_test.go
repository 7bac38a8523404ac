package progress

import (
	"context"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch"
	"github.com/surehook/surehook/internal/core/storage"
)

// idleNode holds one queued delivery of an endpoint, and never decides anything.
type idleNode struct {
	store
	endpoint *surehook.Endpoint
}

func (idleNode) DueEndpoints(context.Context) ([]storage.EndpointDue, error) { return nil, nil }

func (idleNode) LatestAttempts(context.Context, []int64) (map[int64]surehook.Attempt, error) {
	return nil, nil
}

func (idleNode) RepairCounters(context.Context, int64, time.Time) (bool, error) { return false, nil }

func (n idleNode) Lanes(int) []dispatch.LaneStats {
	return []dispatch.LaneStats{{Endpoint: n.endpoint, Queued: 1}}
}

func (idleNode) Look() {}

func TestOnlyTheOwnersChoiceExcusesAWaitWithoutDecisions(t *testing.T) {
	for name, c := range map[string]struct {
		endpoint surehook.Endpoint
		stalled  bool
	}{
		"no settings":      {surehook.Endpoint{}, true},
		"a filter":         {surehook.Endpoint{Filter: "true"}, true},
		"a very low rate":  {surehook.Endpoint{Limits: surehook.Limits{Rate: 0.01}}, false},
		"held by a replay": {surehook.Endpoint{Recovering: true}, false},
	} {
		t.Run(name, func(t *testing.T) {
			now := time.Now()
			clock := func() time.Time { return now }
			node := idleNode{endpoint: &c.endpoint}
			w := &Watcher{Store: node, Lanes: node, StoreNow: clock, Monotonic: clock, Decisions: NewDecisions(clock),
				Endpoint:         func(int64) (*surehook.Endpoint, bool) { return node.endpoint, true },
				DecidedElsewhere: func(int64) bool { return false },
				Reason:           func(*surehook.Endpoint) string { return "" }}
			for range 2 {
				if err := w.Check(t.Context()); err != nil {
					t.Fatal(err)
				}
				now = now.Add(stalledAfter)
			}
			if stalled := w.Describe() != ""; stalled != c.stalled {
				t.Errorf("the endpoint is stalled: %t, want %t", stalled, c.stalled)
			}
		})
	}
}
