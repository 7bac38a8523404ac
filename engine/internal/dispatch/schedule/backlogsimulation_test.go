package schedule

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

// These tests give the limiter a backlog for one plain receiver at a time, so that a
// failure names the behavior that broke.

// backlogRun is a simulation in which events are always waiting.
type backlogRun struct {
	receiverModel
	nodes    int
	duration time.Duration
}

// backlogLimits are the worst acceptable results of a backlogRun.
type backlogLimits struct {
	goodput  float64 // share of the receiver's capacity
	failures float64 // share of requests
	latency  float64 // mean response time as a multiple of the idle receiver's
}

// noQueue is the latency limit for receivers that reject what they cannot serve.
const noQueue = 1.1

func (b backlogRun) check(t *testing.T, limits backlogLimits) {
	t.Helper()
	singleThreaded(t)
	b.sigma = 0.03
	b.rtt = max(b.rtt, ms)
	capacity := b.capacity()
	if b.changeAt > 0 {
		before := b.changeAt.Seconds() / b.duration.Seconds()
		capacity *= before + (1-before)*b.capacityFactor
	}
	w := workload{receiverModel: b.receiverModel, seed: 1, nodes: max(b.nodes, 1), rate: 1.5 * capacity, period: b.duration, duration: b.duration}
	result := w.simulate(0)
	got := backlogLimits{
		goodput:  float64(result.delivered) / capacity / b.duration.Seconds(),
		failures: result.requests.share(),
		latency:  w.relativeLatency(result),
	}
	if got.goodput < limits.goodput || got.failures > limits.failures || got.latency > limits.latency {
		t.Errorf("got %+v, and the limits are %+v: %v", got, limits, w)
	}
}

func TestLimiterFindsTheCapacityOfAReceiverThatRejects(t *testing.T) {
	for _, status := range []int{503, 429, 500} {
		for _, c := range []struct {
			workers, nodes int
			service, rtt   time.Duration
			failures       float64
		}{
			{3, 1, 50 * ms, 0, 0.02},
			{10, 1, 50 * ms, 0, 0.02},
			{10, 2, 50 * ms, 0, 0.02},
			{20, 4, 50 * ms, 0, 0.02},
			{70, 1, 200 * ms, 0, 0.02},
			// The first burst of 32 requests alone makes 1% of this minute's requests fail.
			{1, 1, 20 * ms, 0, 0.025},
			// A worker is free while its response travels, so failures start at no exact concurrency.
			{10, 1, 50 * ms, 40 * ms, 0.05},
		} {
			t.Run(fmt.Sprint(status, c), func(t *testing.T) {
				model := receiverModel{kind: rejecting, workers: c.workers, median: c.service, rtt: c.rtt, status: status}
				backlogRun{model, c.nodes, time.Minute}.check(t, backlogLimits{goodput: 0.8, failures: c.failures, latency: noQueue})
			})
		}
	}
}

// This is the benchmark scenario fragile, with its bound. The limiter relies on prompt
// connections to meet it: at 20 ms each, one or two nodes have about 8% rejected.
func TestABurstToASmallReceiverIsRarelyRejected(t *testing.T) {
	singleThreaded(t)
	const (
		events = 2000
		seeds  = 20
	)
	for _, nodes := range []int{1, 2} {
		for seed := range uint64(seeds) {
			w := workload{seed: seed, nodes: nodes, handshake: 2 * ms, period: 20 * time.Second}
			w.receiverModel = receiverModel{kind: rejecting, workers: 10, median: 50 * ms, sigma: 0.03, rtt: ms, status: 503}
			w.duration = w.period
			w.rate = events / w.period.Seconds()
			got := w.simulate(0)
			if got.delivered != events {
				t.Errorf("delivered %d of %d events: %v", got.delivered, events, w)
			}
			if float64(got.requests.failed) > failureTarget*events {
				t.Errorf("%d requests for %d events were rejected: %v", got.requests.failed, events, w)
			}
		}
	}
}

// medians simulates a workload that has a number of events with several seeds. It returns the
// deliveries per second, and the rejections per event.
func (w workload) medians(t *testing.T) (goodput, rejected float64) {
	t.Helper()
	const seeds = 15 // single runs on four nodes reach twice the median of rejections
	var goodputs, rejections []float64
	for seed := range uint64(seeds) {
		w.seed = seed
		got := w.simulate(0)
		if got.delivered != w.events {
			t.Errorf("delivered %d events, want %d: %v", got.delivered, w.events, w)
		}
		goodputs = append(goodputs, float64(got.delivered)/got.lastDelivery.Seconds())
		rejections = append(rejections, float64(got.requests.failed)/float64(w.events))
	}
	slices.Sort(goodputs)
	slices.Sort(rejections)
	return goodputs[seeds/2], rejections[seeds/2]
}

// Events that arrive only a little faster than the receiver works are the hardest case:
// each node sees a moderate rate of refusals, at any concurrency of its own.
func TestAClusterServesASmallReceiverAlmostAsWellAsOneNode(t *testing.T) {
	testkit.Slow(t)
	singleThreaded(t)
	for workers, service := range map[int]time.Duration{4: 20 * ms, 10: 50 * ms, 20: 200 * ms} {
		for _, overload := range []float64{1.2, 1.5, 5, 15} {
			w := workload{nodes: 1, events: 2000, handshake: 5 * ms, duration: time.Hour}
			w.receiverModel = receiverModel{kind: rejecting, workers: workers, median: service, sigma: 0.03, rtt: 3 * ms, status: 503}
			w.rate = overload * w.capacity()
			alone, _ := w.medians(t)
			for _, nodes := range []int{2, 4} {
				w.nodes = nodes
				if goodput, rejected := w.medians(t); goodput < 0.9*alone || rejected > 0.1 {
					t.Errorf("got %.2f of one node's goodput with %.1f%% rejected, want at least 0.9 and at most 10%%: %v", goodput/alone, 100*rejected, w)
				}
			}
		}
	}
}

// This receiver needs 1,600 requests in flight, which is more than one node sends.
func TestOccasionalRefusalsDoNotLeaveAReceiverToOneNode(t *testing.T) {
	singleThreaded(t)
	for seed := range uint64(4) {
		w := workload{seed: seed, nodes: 2, rate: 800, duration: 10 * time.Second}
		w.receiverModel = receiverModel{kind: unlimited, median: 2 * time.Second, sigma: 0.2, rtt: 3 * ms,
			errorRate: 0.1, errorStatus: 503, fastErrors: seed%2 == 0}
		if got := w.simulate(0); got.late > got.published/20 {
			t.Errorf("%d of %d events are late, want at most 5%%: %v", got.late, got.published, w)
		}
	}
}

func TestLimiterKeepsAReceiversQueueShort(t *testing.T) {
	// The window settles where the latency has doubled, and overshoots while it grows. The
	// limits are therefore on the mean latency, not on the highest.
	short := backlogLimits{goodput: 0.9, latency: 4}
	for _, c := range []struct {
		workers, nodes int
		service        time.Duration
		limits         backlogLimits
	}{
		{10, 1, 50 * ms, short},
		{10, 1, time.Second, short},
		{100, 1, 50 * ms, short},
		{100, 1, time.Second, short},
		{4, 2, 50 * ms, short},
		{10, 2, 50 * ms, short},
		{50, 2, 50 * ms, short},
		{10, 4, 50 * ms, short},
		// With few workers, even the first requests queue, which raises the base latency.
		{4, 4, 50 * ms, backlogLimits{goodput: 0.9, latency: 6}},
		{2, 1, 50 * ms, backlogLimits{goodput: 0.9, latency: 6}},
		// Here the first burst of 32 requests takes longer than the timeout of 15 s, and the
		// workers go on to serve the requests that have timed out.
		{2, 1, time.Second, backlogLimits{goodput: 0.9, failures: 0.03, latency: 6}},
		{1, 1, 1500 * ms, backlogLimits{goodput: 0.7, failures: 0.3, latency: 6}},
		// Near 1,000 requests per second, several nodes keep sending. One node's trial then does
		// not shorten the queue, so that node takes the queue's latency for the base.
		{50, 4, 50 * ms, backlogLimits{goodput: 0.9, latency: 20}},
	} {
		t.Run(fmt.Sprint(c.workers, c.nodes, c.service), func(t *testing.T) {
			model := receiverModel{kind: queueing, workers: c.workers, median: c.service}
			duration := 400 * c.service
			if c.nodes > 1 {
				duration = 3 * time.Minute
			}
			backlogRun{model, c.nodes, duration}.check(t, c.limits)
		})
	}
}

func TestLimiterFollowsChangesInCapacity(t *testing.T) {
	model := receiverModel{kind: rejecting, median: 50 * ms, status: 503, changeAt: 20 * time.Second}
	t.Run("shrinks", func(t *testing.T) {
		model.workers = 50
		model.capacityFactor = 0.1
		// The first search, the probes and the drop in capacity each cost about 100 of 24,000 requests.
		backlogRun{model, 1, time.Minute}.check(t, backlogLimits{goodput: 0.8, failures: 0.015, latency: noQueue})
	})
	t.Run("grows", func(t *testing.T) {
		model.workers = 5
		model.capacityFactor = 10
		backlogRun{model, 1, time.Minute}.check(t, backlogLimits{goodput: 0.8, failures: 0.01, latency: noQueue})
	})
}

func TestLimiterPacesRequestsToAQuota(t *testing.T) {
	for _, latency := range []time.Duration{ms, 100 * ms} {
		for _, quota := range []float64{10, 100} {
			t.Run(fmt.Sprint(quota, latency), func(t *testing.T) {
				model := receiverModel{kind: tokenBucket, quota: quota, burst: 1, median: latency, status: 429}
				backlogRun{model, 1, 10 * time.Minute}.check(t, backlogLimits{goodput: 0.8, failures: 0.06, latency: noQueue})
			})
		}
	}
}
