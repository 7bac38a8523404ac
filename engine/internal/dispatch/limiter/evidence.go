package limiter

import (
	"math"
	"math/bits"
)

const (
	// significance is the log-likelihood ratio from which failures depend on load. It is
	// high because every failure tests many knees, and one of them fits by chance.
	significance = 9
	// excessSignificance is the log-likelihood ratio from which failures exceed a known
	// rate. It is lower because no knee is chosen among many.
	excessSignificance = 5
	// onTimeSignificance replaces significance where a first ceiling would make events late.
	onTimeSignificance = 16
	// ratePenalty is the factor by which the evidence for a rate must exceed that for a
	// concurrency. The two often rise together, and only a concurrency adapts to latency.
	ratePenalty = 1.5

	// minExcessSpan is the fewest requests that are compared with a known failure rate,
	// so that a short run of failures causes no cut.
	minExcessSpan = 8
	// minSpan is the fewest requests that are tested for a knee. Fewer are rarely significant.
	minSpan = 32
	// spanGrowth is the factor between tested spans. It keeps the number of tests logarithmic.
	spanGrowth = 2
	// minKneeFailures is the fewest failures that are tested for a knee. One failure shows no pattern.
	minKneeFailures = 2
	// maxExpectedFailureRate keeps the logarithm of the expected success rate finite.
	maxExpectedFailureRate = 0.99

	// rateScale is the number of bins per request per second at low rates, where whole
	// numbers would be too coarse.
	rateScale = 4
	// binsPerOctave is the number of bins for each doubling of the load. It makes a bin
	// about as wide as a cut.
	binsPerOctave = 1 << octaveBits
	octaveBits    = 3
	// binCount covers loads below 2^18, and the last bin takes all higher ones.
	binCount = 128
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
	shift := max(bits.Len(uint(load))-(octaveBits+1), 0)
	return uint8(min(shift*binsPerOctave+load>>shift, binCount-1))
}

// binStart returns the lowest load of a bin.
func binStart(bin uint8) int {
	shift := max(int(bin)/binsPerOctave-1, 0)
	return (int(bin) - shift*binsPerOctave) << shift
}

// evidence says that requests above a knee fail more often than those up to it.
type evidence struct {
	load     loadKind
	bin      uint8   // the highest bin up to the knee
	knee     float64 // the lowest load of that bin; used only for concurrencyLoad
	strength float64 // the log-likelihood ratio against failures that do not depend on load
	below    tally   // the requests up to the knee
}

// tally counts requests, and the failures among them.
type tally struct{ requests, failures float64 }

func (t tally) failureRate() float64 { return t.failures / t.requests }

// logLikelihood returns the log-likelihood of the tally under its own failure rate.
func (t tally) logLikelihood() float64 {
	if t.failures == 0 || t.failures == t.requests {
		return 0
	}
	p := t.failureRate()
	return t.failures*math.Log(p) + (t.requests-t.failures)*math.Log(1-p)
}

// evidence tests whether load explains the failures that have the same status as the request at index.
// Requests in flight count as successes, because failures are often faster. The test runs on several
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
		span *= spanGrowth
		for load := range loadKinds {
			if e := strongestSplit(bins[load][:], total); e.bin < failure.bins[load] && e.strength > strongest[load].strength {
				e.load = load
				strongest[load] = e
			}
		}
	}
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
	if total.failures < minKneeFailures {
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
	expected = min(expected, maxExpectedFailureRate)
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
