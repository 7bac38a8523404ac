package schedule

import (
	"cmp"
	"flag"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

var (
	// The limits of TestRandomReceivers are for these seeds. They must stay outside the seeds that
	// shaped the limiter: 1 to 900 for its constants, and 200,001 to 202,000 for its choice of rules.
	standardReceivers = testkit.Size(150, 2000)
	standardFirstSeed = testkit.Size[uint64](300_001, 100_001)

	simReceivers = flag.Int("receivers", standardReceivers, "how many receivers TestRandomReceivers draws")
	simList      = flag.Int("list-misses", 0, "how many receivers that miss a target are listed")
	simFirstSeed = flag.Uint64("first-seed", standardFirstSeed, "the seed of the first receiver")
)

const (
	goodputTarget = 0.8
	failureTarget = 0.03
)

// score compares the limiter with the best fixed limit on one workload.
type score struct {
	workload
	goodput       float64 // as a multiple of the best fixed limit's
	loadFailures  float64 // share of requests
	laterFailures float64 // the same after the warm-up
	attainable    bool    // some fixed limit meets both targets
	late          float64 // share of events
	latency       float64 // mean response time as a multiple of the idle receiver's
}

// fixedLimits returns the candidates for the best fixed limit: the receiver's
// concurrency at full capacity, before and after its change, with several margins.
func (w workload) fixedLimits() []int {
	limits := []int{maxAdaptiveConcurrency}
	if w.kind == unlimited {
		return limits
	}
	occupied := (w.meanService() + w.rtt).Seconds() + w.hangRate*modelTimeout.Seconds()
	for _, change := range []float64{1, cmp.Or(w.capacityFactor, 1), cmp.Or(w.latencyFactor, 1)} {
		for _, margin := range []float64{0.8, 1, 1.25, 2, 4} {
			limits = append(limits, int(math.Ceil(w.capacity()*occupied*change*margin-0.01)))
		}
	}
	slices.Sort(limits)
	return slices.Compact(limits)
}

func (w workload) score() score {
	got := w.simulate(0)
	var fixed []simResult
	best := 1
	for _, limit := range w.fixedLimits() {
		result := w.simulate(limit)
		fixed = append(fixed, result)
		best = max(best, result.delivered)
		if result.peak < limit {
			break // higher limits give the same result
		}
	}
	return score{
		workload:      w,
		goodput:       float64(got.delivered) / float64(best),
		loadFailures:  got.requests.share(),
		laterFailures: got.afterWarmUp.share(),
		late:          float64(got.late) / float64(got.published),
		latency:       w.relativeLatency(got),
		attainable: slices.ContainsFunc(fixed, func(r simResult) bool {
			return float64(r.delivered) >= goodputTarget*float64(best) && r.requests.share() <= failureTarget
		}),
	}
}

// relativeLatency returns the mean response time as a multiple of the idle receiver's.
func (w workload) relativeLatency(r simResult) float64 {
	return r.responseTime.Seconds() / float64(max(r.delivered, 1)) / (w.meanService() + w.rtt).Seconds()
}

// singleThreaded marks a simulation, which the race detector would only slow down.
func singleThreaded(t *testing.T) {
	t.Helper()
	testkit.SkipUnderRace(t, "the simulation has no goroutines")
}

// distribution logs the percentiles of a figure. It returns how many scores are not acceptable.
func distribution(t *testing.T, name string, scores []score, figure func(score) float64, acceptable func(float64) bool) int {
	t.Helper()
	if len(scores) == 0 {
		return 0
	}
	slices.SortFunc(scores, func(a, b score) int { return cmp.Compare(figure(a), figure(b)) })
	at := func(p float64) float64 { return figure(scores[int(p*float64(len(scores)-1))]) }
	misses := slices.DeleteFunc(slices.Clone(scores), func(s score) bool { return acceptable(figure(s)) })
	t.Logf("%s: min %.3f, p1 %.3f, p10 %.3f, p50 %.3f, p90 %.3f, p99 %.3f, max %.3f; %d of %d miss the target",
		name, at(0), at(0.01), at(0.1), at(0.5), at(0.9), at(0.99), at(1), len(misses), len(scores))
	for _, s := range misses[:min(len(misses), *simList)] {
		t.Logf("  %s %.3f, %v", name, figure(s), s.workload)
	}
	return len(misses)
}

func mean(scores []score, figure func(score) float64) float64 {
	var sum float64
	for _, s := range scores {
		sum += figure(s)
	}
	return sum / float64(len(scores))
}

func only(scores []score, keep func(score) bool) []score {
	return slices.DeleteFunc(slices.Clone(scores), func(s score) bool { return !keep(s) })
}

// TestRandomReceivers compares the limiter with the best fixed limit for each of many
// generated receivers. It fails if the results are worse than the current limiter's, which
// misses the targets for some receivers; bench/README.md says for which. Lower the limits
// when the limiter improves.
//
// The simulation is deterministic, but another architecture may round differently. Changing
// every service time by 1 to 7 µs moved a count of seeds 1 to 150 by up to 2, and a mean
// by up to 0.003. The limits for 150 receivers have the margins that covered those runs.
func TestRandomReceivers(t *testing.T) {
	testkit.Slow(t)
	singleThreaded(t)
	var scores []score
	for i := range uint64(*simReceivers) {
		scores = append(scores, drawWorkload(*simFirstSeed+i).score())
	}
	fail := t.Errorf
	if *simReceivers != standardReceivers || *simFirstSeed != standardFirstSeed {
		fail = func(string, ...any) {} // other seeds have no limits, and are only reported
	}
	attainable := only(scores, func(s score) bool { return s.attainable })
	healthy := only(scores, func(s score) bool { return s.kind == unlimited && s.period == 0 && s.outage == 0 })
	queues := only(scores, func(s score) bool { return s.kind == queueing && s.latencyFactor == 0 })
	goodput := func(s score) float64 { return s.goodput }
	failures := func(s score) float64 { return s.loadFailures }
	laterFailures := func(s score) float64 { return s.laterFailures }
	for _, c := range []struct {
		name       string
		scores     []score
		figure     func(score) float64
		acceptable func(float64) bool
		maxMisses  int // the comments have the results from which the limits were derived
	}{
		{"goodput", scores, goodput, atLeast(goodputTarget), testkit.Size(5, 92)},                                // 3, 84
		{"half of the goodput", scores, goodput, atLeast(0.5), testkit.Size(0, 4)},                               // 0, 2
		{"load failures", scores, failures, atMost(failureTarget), testkit.Size(41, 570)},                        // 40, 558
		{"load failures up to 10%", scores, failures, atMost(0.1), testkit.Size(10, 150)},                        // 8, 141
		{"load failures after the warm-up", scores, laterFailures, atMost(failureTarget), testkit.Size(25, 293)}, // 23, 281
		{"goodput where attainable", attainable, goodput, atLeast(goodputTarget), testkit.Size(3, 38)},           // 2, 32
		{"load failures where attainable", attainable, failures, atMost(failureTarget), testkit.Size(22, 334)},   // 20, 322
		{"late events at healthy receivers", healthy, func(s score) float64 { return s.late }, atMost(0.01), 0},
		{"latency of queues", queues, func(s score) float64 { return s.latency }, atMost(5), testkit.Size(5, 64)}, // 4, 60
	} {
		if misses := distribution(t, c.name, c.scores, c.figure, c.acceptable); misses > c.maxMisses {
			fail("%s: %d of %d receivers miss the target, want at most %d", c.name, misses, len(c.scores), c.maxMisses)
		}
	}
	// The means show regressions that move no receiver across a target.
	logLatency := func(s score) float64 { return math.Log(s.latency) }
	for _, c := range []struct {
		name       string
		got, limit float64
	}{
		{"lost goodput", 1 - mean(scores, goodput), testkit.Size(0.0217, 0.027)},                        // 0.0169, 0.0250
		{"load failures", mean(scores, failures), testkit.Size(0.0272, 0.03)},                           // 0.0252, 0.0281
		{"load failures after the warm-up", mean(scores, laterFailures), testkit.Size(0.0171, 0.0185)},  // 0.0150, 0.0169
		{"latency of queues (geometric)", math.Exp(mean(queues, logLatency)), testkit.Size(2.56, 2.65)}, // 2.47, 2.58
	} {
		t.Logf("mean of %s: %.4f", c.name, c.got)
		if c.got > c.limit {
			fail("the mean of %s is %.4f, want at most %g", c.name, c.got, c.limit)
		}
	}
}

func atLeast(bound float64) func(float64) bool { return func(v float64) bool { return v >= bound } }
func atMost(bound float64) func(float64) bool  { return func(v float64) bool { return v <= bound } }

// Errors and latency that do not depend on load must not make steady events late.
func TestHealthyReceiversGetSteadyEventsOnTime(t *testing.T) {
	singleThreaded(t)
	// The limiter misses this goal for 2 of the 4,000 receivers of make proof. Both need
	// more than 100 requests in flight, and a quarter to a half of their events are late.
	knownMisses := []uint64{100_882, 101_770}
	for i := range uint64(2 * *simReceivers) {
		if slices.Contains(knownMisses, *simFirstSeed+i) {
			continue
		}
		d := dice{rand.New(rand.NewPCG(*simFirstSeed+i, 5))}
		w := workload{seed: *simFirstSeed + i, nodes: oneOf(d, 1, 1, 2), rate: d.logBetween(2, 100), duration: 30 * time.Second}
		w.receiverModel = receiverModel{kind: unlimited, median: seconds(d.logBetween(0.05, 2)), sigma: d.between(0.1, 0.8), rtt: ms,
			errorRate: d.between(0, 0.2), fastErrors: d.chance(0.5), errorStatus: oneOf(d, 0, 500, 502, 503, 429)}
		if got := w.simulate(0); got.late > got.published/10 {
			t.Errorf("%d of %d events are late: %v", got.late, got.published, w)
		}
	}
}
