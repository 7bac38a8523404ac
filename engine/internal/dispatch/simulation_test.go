package dispatch

import (
	"cmp"
	"flag"
	"math"
	"slices"
	"testing"
)

var (
	simReceivers = flag.Int("receivers", 200, "how many receivers TestRandomReceivers draws")
	simFirstSeed = flag.Uint64("first-seed", 1, "the seed of the first receiver")
)

// score compares the limiter with the best fixed limit on one workload.
type score struct {
	workload
	goodput      float64 // as a multiple of the best fixed limit's
	loadFailures float64 // share of requests
	late         float64 // share of events
	latency      float64 // mean response time as a multiple of the idle receiver's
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
	best := 1
	for _, limit := range w.fixedLimits() {
		best = max(best, w.simulate(limit).delivered)
	}
	return score{
		workload:     w,
		goodput:      float64(got.delivered) / float64(best),
		loadFailures: float64(got.loadFailures) / float64(got.requests),
		late:         float64(got.late) / float64(got.published),
		latency:      got.responseTime.Seconds() / float64(got.delivered) / (w.meanService() + w.rtt).Seconds(),
	}
}

// distribution logs the percentiles of a figure and its worst workloads. It returns
// the share of scores that are acceptable.
func distribution(t *testing.T, name string, scores []score, figure func(score) float64, acceptable func(float64) bool) float64 {
	t.Helper()
	if len(scores) == 0 {
		return 1
	}
	slices.SortFunc(scores, func(a, b score) int { return cmp.Compare(figure(a), figure(b)) })
	at := func(p float64) float64 { return figure(scores[int(p*float64(len(scores)-1))]) }
	misses := slices.DeleteFunc(slices.Clone(scores), func(s score) bool { return acceptable(figure(s)) })
	t.Logf("%s: min %.3f, p1 %.3f, p10 %.3f, p50 %.3f, p90 %.3f, p99 %.3f, max %.3f; %d of %d miss the target",
		name, at(0), at(0.01), at(0.1), at(0.5), at(0.9), at(0.99), at(1), len(misses), len(scores))
	for _, s := range misses[:min(len(misses), 400)] {
		t.Logf("  %s %.3f, %v", name, figure(s), s.workload)
	}
	return 1 - float64(len(misses))/float64(len(scores))
}

func only(scores []score, keep func(score) bool) []score {
	return slices.DeleteFunc(slices.Clone(scores), func(s score) bool { return !keep(s) })
}

// TestRandomReceivers compares the limiter with the best fixed limit for each of
// many generated receivers. The full run takes -receivers 2000.
func TestRandomReceivers(t *testing.T) {
	var scores []score
	for i := range uint64(*simReceivers) {
		scores = append(scores, drawWorkload(*simFirstSeed+i).score())
	}
	distribution(t, "goodput", scores, func(s score) float64 { return s.goodput }, func(v float64) bool { return v >= 0.8 })
	distribution(t, "load failures", scores, func(s score) float64 { return s.loadFailures }, func(v float64) bool { return v <= 0.03 })
	healthy := only(scores, func(s score) bool { return s.kind == unlimited && s.period == 0 && s.outage == 0 })
	distribution(t, "late events", healthy, func(s score) float64 { return s.late }, func(v float64) bool { return v <= 0.01 })
	queues := only(scores, func(s score) bool { return s.kind == queueing && s.latencyFactor == 0 })
	distribution(t, "queue latency", queues, func(s score) float64 { return s.latency }, func(v float64) bool { return v <= 5 })
}
