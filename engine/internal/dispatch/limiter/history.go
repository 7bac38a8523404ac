package limiter

import (
	"math"
	"slices"
	"time"
)

const (
	// minHistory is the fewest requests that are remembered, which is enough for a
	// significant knee among background failures.
	minHistory = 256
	// historyRounds is the number of round trips that are remembered at a high concurrency,
	// so that the history includes lower loads to compare with.
	historyRounds = 6

	// interleavedSpan is the number of requests before a failure in which failures must be
	// followed by another outcome minAlternations times. An outage does that only once.
	interleavedSpan = 48
	minAlternations = 4

	// halfBin rounds a scaled rate to the nearest whole number.
	halfBin = 0.5
)

type sampleState uint8

const (
	inFlight  sampleState = 1 << iota
	discarded             // the tests for a knee and for excess failures skip the sample
)

// sample is a request, with the load at its start.
type sample struct {
	started int32 // milliseconds since history.epoch; see millis
	bins    [loadKinds]uint8
	state   sampleState
	failure uint8 // identifies the status of a failure; 0 otherwise
}

// history holds the recent requests in the order of their starts.
type history struct {
	samples []sample
	first   int       // index of samples[0]
	epoch   time.Time // when the first request started

	// Requests in flight with an index below stalledBelow have been overtaken by many
	// later ones. They are not waiting in a queue, so they do not count as load.
	stalledBelow int
	stalled      int
}

// add records a request and returns its index.
func (h *history) add(now time.Time, concurrency int, rate float64) int {
	if h.epoch.IsZero() {
		h.epoch = now
	}
	keep := max(minHistory, historyRounds*concurrency)
	if drop := len(h.samples) - keep; drop >= keep {
		h.stallBelow(h.first + drop)
		h.samples = slices.Delete(h.samples, 0, drop)
		h.first += drop
	}
	s := sample{started: h.millis(now), state: inFlight}
	s.bins[concurrencyLoad] = binOf(concurrency)
	s.bins[rateLoad] = binOf(int(rate*rateScale + halfBin))
	h.samples = append(h.samples, s)
	return h.next() - 1
}

// next returns the index that the next request will get.
func (h *history) next() int { return h.first + len(h.samples) }

// finish records the outcome of a request, which may be older than the history.
func (h *history) finish(r Request, outcome Outcome, status int) {
	if r.index < h.stalledBelow {
		h.stalled--
	}
	if r.index < h.first {
		return
	}
	s := &h.samples[r.index-h.first]
	s.state &^= inFlight
	switch outcome {
	case Failed:
		s.failure = uint8(1 + status%math.MaxUint8)
	case Ignored:
		s.state |= discarded
	}
}

// millis returns a time in a form that wraps around, so only differences are meaningful.
func (h *history) millis(t time.Time) int32 { return int32(t.Sub(h.epoch).Milliseconds()) }

// stallBefore counts the requests in flight that started before t as stalled.
func (h *history) stallBefore(t time.Time) {
	index, limit := h.stalledBelow, h.millis(t)
	for index < h.next() && limit-h.samples[index-h.first].started >= 0 {
		index++
	}
	h.stallBelow(index)
}

// stallBelow counts the requests in flight with a lower index as stalled.
func (h *history) stallBelow(index int) {
	for ; h.stalledBelow < index; h.stalledBelow++ {
		if h.samples[h.stalledBelow-h.first].state&inFlight != 0 {
			h.stalled++
		}
	}
}

// discard removes the requests above a knee from the evidence, so that only new
// failures lower the ceiling again.
func (h *history) discard(e evidence) {
	for i := range h.samples {
		if s := &h.samples[i]; s.bins[e.load] > e.bin {
			s.state |= discarded
		}
	}
}

// forget removes all requests from the evidence.
func (h *history) forget() {
	for i := range h.samples {
		h.samples[i].state |= discarded
	}
}

// interleaved reports whether failures like that of a request alternate with other
// requests just before it. An outage or a run of bad events has no such pattern.
func (h *history) interleaved(index int) bool {
	last := index - h.first
	failure := h.samples[last].failure
	found := 0
	for i := max(last-interleavedSpan, 1); i < last; i++ {
		if h.samples[i-1].failure == failure && h.samples[i].failure == 0 {
			found++
		}
	}
	return found >= minAlternations
}
