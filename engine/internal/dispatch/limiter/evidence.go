package limiter

import (
	"math"
	"math/bits"
)

const (
	// significance is the log-likelihood ratio from which failures depend on load.
	significance = 9
	// excessSignificance is that from which they exceed a known rate. It is lower
	// because no knee is chosen among many.
	excessSignificance = 5
	// onTimeSignificance replaces both where a first ceiling would make events late.
	onTimeSignificance = 16
	ratePenalty        = 1.5 // by which the evidence for a rate must be stronger
	minExcessSpan      = 8
	minSpan            = 32 // the fewest recent requests that are tested for a knee

	rateScale = 4 // bins per request per second, at low rates
	binCount  = 128
)

// loadKind is a measure of load.
type loadKind int

const (
	concurrencyLoad loadKind = iota
	rateLoad
	loadKinds
)

// binOf maps a load to a bin. Bins are exact up to 16, and at most an eighth wide above.
func binOf(load int) uint8 {
	shift := max(bits.Len(uint(load))-4, 0)
	return uint8(min(shift*8+load>>shift, binCount-1))
}

// binStart returns the lowest load of a bin.
func binStart(bin uint8) int {
	shift := max(int(bin)/8-1, 0)
	return (int(bin) - shift*8) << shift
}

// evidence says that requests above a knee fail more often than those up to it.
type evidence struct {
	load     loadKind
	bin      uint8   // the highest bin up to the knee
	knee     float64 // for concurrencyLoad
	strength float64
	below    tally // the requests up to the knee
}

type tally struct{ requests, failures float64 }

func (t tally) failureRate() float64 { return t.failures / t.requests }

// logLikelihood is that of the tally under its own failure rate.
func (t tally) logLikelihood() float64 {
	if t.failures == 0 || t.failures == t.requests {
		return 0
	}
	p := t.failureRate()
	return t.failures*math.Log(p) + (t.requests-t.failures)*math.Log(1-p)
}

// evidence tests whether load explains failures with the status of a request's. Requests in flight
// count as successes, because failures are often faster. The test runs on several
// spans, so that successes from before a loss of capacity do not hide it.
func (h *history) evidence(index int, mayBeRate bool) (best evidence, found bool) {
	if index < h.first || h.samples[index-h.first].state&discarded != 0 {
		return best, false
	}
	failure := h.samples[index-h.first]
	var bins [loadKinds][binCount]tally
	var total tally
	var strongest [loadKinds]evidence
	span := float64(minSpan)
	for i := len(h.samples) - 1; i >= 0; i-- {
		if s := h.samples[i]; s.state&discarded == 0 {
			failed := s.failure == failure.failure
			total.add(failed)
			bins[concurrencyLoad][s.bins[concurrencyLoad]].add(failed)
			bins[rateLoad][s.bins[rateLoad]].add(failed)
		}
		if total.requests < span && i > 0 {
			continue
		}
		span *= 2
		for load := range loadKinds {
			if e := strongestSplit(bins[load][:], total); e.bin < failure.bins[load] && e.strength > strongest[load].strength {
				e.load = load
				strongest[load] = e
			}
		}
	}
	// The two loads often rise together, so a rate needs stronger evidence.
	best = strongest[concurrencyLoad]
	if mayBeRate && strongest[rateLoad].strength > best.strength*ratePenalty {
		best = strongest[rateLoad]
	}
	return best, best.strength >= significance
}

func (t *tally) add(failed bool) {
	t.requests++
	if failed {
		t.failures++
	}
}

// strongestSplit returns the knee that best separates a low
// failure rate from a high one.
func strongestSplit(bins []tally, total tally) (best evidence) {
	if total.failures < 2 {
		return best
	}
	independent := total.logLikelihood()
	var below tally
	for bin, t := range bins {
		below.requests += t.requests
		below.failures += t.failures
		above := tally{requests: total.requests - below.requests, failures: total.failures - below.failures}
		if t.requests == 0 || above.requests == 0 || above.failureRate() <= below.failureRate() {
			continue
		}
		if strength := below.logLikelihood() + above.logLikelihood() - independent; strength > best.strength {
			best = evidence{bin: uint8(bin), knee: float64(binStart(uint8(bin))), strength: strength,
				below: below}
		}
	}
	return best
}

// excess tests whether failures like that of a request have been more frequent than an
// expected rate, among the requests from an index on. It returns their tally and the
// log-likelihood ratio of the span that shows it best.
func (h *history) excess(index, from int, expected float64) (t tally, strength float64) {
	from = max(from, h.first)
	if index < from {
		return t, 0
	}
	failure := h.samples[index-h.first].failure
	expected = min(expected, 0.99)
	for i := h.next() - 1; i >= from; i-- {
		s := h.samples[i-h.first]
		if s.state&discarded != 0 {
			continue
		}
		failed := s.failure == failure
		t.add(failed)
		if !failed || t.requests < minExcessSpan || t.failureRate() <= expected {
			continue
		}
		null := t.failures*math.Log(expected) + (t.requests-t.failures)*math.Log(1-expected)
		strength = max(strength, t.logLikelihood()-null)
	}
	return t, strength
}
