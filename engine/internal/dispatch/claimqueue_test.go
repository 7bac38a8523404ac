package dispatch

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/breaker"
	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
)

const (
	maxDeadEndpoints = 2000
	claimTime        = 10 * time.Millisecond
	healthyKey       = maxDeadEndpoints + 1
)

// deadFleet is a store in which the first endpoints always have retries due.
type deadFleet struct {
	*model
	claiming atomic.Int32 // claims of dead endpoints in progress
	highest  atomic.Int32
	rows     atomic.Int64

	firstClaims atomic.Int64 // of the first attempts of endpoint 1

	recovered atomic.Bool
	arrived   [maxDeadEndpoints + 1]atomic.Bool
}

func (f *deadFleet) Claim(ctx context.Context, r storage.ClaimRequest) ([]storage.Claim, error) {
	if r.Endpoint > maxDeadEndpoints {
		<-time.After(claimTime)
		return f.model.Claim(ctx, r)
	}
	f.highest.Store(max(f.highest.Load(), f.claiming.Add(1)))
	defer f.claiming.Add(-1)
	<-time.After(claimTime)
	out := make([]storage.Claim, len(r.Selections))
	for i, s := range r.Selections {
		if r.Endpoint == 1 && s.Class == storage.FirstAttempts {
			f.firstClaims.Add(1)
		}
		if s.Class != storage.Retries || f.arrived[r.Endpoint].Load() {
			continue
		}
		out[i].More = true
		for range s.Limit {
			d := storage.Delivery{ID: -f.rows.Add(1), EndpointKey: r.Endpoint, Epoch: 1, Attempt: 1, FirstAttempt: 1}
			e := &surehook.Event{ID: fmt.Sprint("dead_", r.Endpoint), OccurredAt: time.Now()}
			out[i].Rows = append(out[i].Rows, storage.Claimed{Delivery: d, Event: e})
		}
	}
	return out, nil
}

// withDeadFleet starts a test at the moment when every dead endpoint has retries due.
func withDeadFleet(t *testing.T, deadEndpoints int, test func(k *desk, f *deadFleet, healthyFails *atomic.Bool)) {
	f := &deadFleet{}
	bubble(t, func(k *desk) {
		var healthyFails atomic.Bool
		k.w.use(func(_ context.Context, _, id string) egress.Result {
			fails := healthyFails.Load()
			if key, dead := strings.CutPrefix(id, "dead_"); dead {
				fails = !f.recovered.Load()
				f.noteArrival(key, !fails)
			}
			if fails {
				return egress.Result{Code: surehook.Status5xx, Status: 503}
			}
			return egress.Result{Status: 200}
		})
		for key := range int64(deadEndpoints) {
			k.endpoint(key + 1)
			k.lane(key + 1).handle(schedule.Scanned{Due: time.Now()})
		}
		test(k, f, &healthyFails)
	}, func(o *Options) {
		f.model = o.Store.(*model)
		o.Store = f
	})
}

func (f *deadFleet) noteArrival(key string, arrived bool) {
	var n int
	_, _ = fmt.Sscan(key, &n)
	f.arrived[n].Store(arrived)
}

func TestDeadEndpointsDoNotDelayClaims(t *testing.T) {
	deadEndpoints := testkit.RaceSize(t, 300, maxDeadEndpoints)
	withDeadFleet(t, deadEndpoints, func(k *desk, f *deadFleet, _ *atomic.Bool) {
		k.endpoint(healthyKey, func(e *surehook.Endpoint) { e.Ordered = true }) // its events need a claim
		for range 60 {
			after(500 * time.Millisecond)
			k.publish(1, healthyKey)
			after(3 * claimTime)
			want(t, "undelivered events", k.left(), 0)
		}
		if n := f.highest.Load(); n > maxUnprovenClaims+maxProbeClaims {
			t.Errorf("%d concurrent claims of dead endpoints", n)
		}
		// Threshold attempts open a breaker, and probes follow at their budget. The last endpoints in the
		// claim queue get a full claim instead, because a lone endpoint must keep its retry schedule.
		const probes, fullClaims = 1800, 32 * 64
		if n, most := f.rows.Load(), int64(deadEndpoints*breaker.Threshold+probes+fullClaims); n > most {
			t.Errorf("%d attempts, want at most %d", n, most)
		}
	})
}

func TestProbesShareABudget(t *testing.T) {
	deadEndpoints := testkit.RaceSize(t, 1200, maxDeadEndpoints) // enough that their recovery at the budget would take over 20 s
	withDeadFleet(t, deadEndpoints, func(k *desk, f *deadFleet, healthyFails *atomic.Bool) {
		after(30 * time.Second)
		before := f.rows.Load()
		for key := range int64(deadEndpoints) {
			k.lane(key + 1).handle(schedule.Scanned{Due: time.Now()}) // a scan must not add probes
		}
		after(20 * time.Second)
		if n, budget := f.rows.Load()-before, int64(20*time.Second/probeInterval); n > budget+maxProbeClaims || n < budget*9/10 {
			t.Errorf("%d probes, want about %d", n, budget)
		}

		// A short outage does not wait behind the long ones.
		k.endpoint(healthyKey)
		healthyFails.Store(true)
		for range 3 * breaker.Threshold {
			k.publish(1, healthyKey)
			after(50 * time.Millisecond)
		}
		healthyFails.Store(false)
		after(3 * time.Second)
		if state := k.lane(healthyKey).stats().Breaker; state != "closed" {
			t.Errorf("the breaker of the endpoint that recovered is %s", state)
		}

		// Successful probes are free, so all recover sooner than the budget would allow.
		f.recovered.Store(true)
		after(time.Duration(deadEndpoints) * probeInterval / 2)
		for key := 1; key <= deadEndpoints; key++ {
			if !f.arrived[key].Load() {
				t.Fatalf("endpoint %d has not recovered", key)
			}
		}
	})
}

// A scan is the only sign of a delivery whose notification was lost.
func TestScanFindsFirstAttemptsBehindFailingRetries(t *testing.T) {
	deadEndpoints := testkit.RaceSize(t, 200, maxDeadEndpoints)
	withDeadFleet(t, deadEndpoints, func(k *desk, f *deadFleet, _ *atomic.Bool) {
		after(30 * time.Second)
		before := f.firstClaims.Load()
		k.lane(1).handle(schedule.Scanned{Due: time.Now()})
		after(3 * time.Duration(deadEndpoints) * probeInterval)
		if f.firstClaims.Load() == before {
			t.Error("the endpoint never looked for first attempts")
		}
	})
}
