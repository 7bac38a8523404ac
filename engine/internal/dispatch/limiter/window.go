package limiter

import (
	"math"
	"time"
)

const (
	// maxGain is the factor by which the window grows per round trip while latency is flat.
	// A higher one finishes a burst sooner, and overshoots a receiver's capacity further.
	maxGain = 4
	// gainTimeoutShare is the share of the timeout that latency may reach if a round
	// trip's growth only builds a queue.
	gainTimeoutShare = 0.5
	// minTimeoutGain is the factor of growth that the timeout always permits, so that a
	// receiver that is always slow still gets a larger window.
	minTimeoutGain = 1.25
	// kneeHeadroomShare scales the gain at a receiver that queues, so that latency settles
	// at this share of the tolerance: about 1.4 times the base, which starts no trial.
	kneeHeadroomShare = 0.7
	// maxKneeGain replaces maxGain at a receiver that queues, where overshoot is certain to add latency.
	maxKneeGain = 1.5

	// ceilingHeadroom is the multiple of a concurrency ceiling that the window may reach.
	// It leaves room for a probe, but not for a burst when the ceiling ends.
	ceilingHeadroom = 2
	// minInitialShare is the share of the initial window that a ceiling leaves, so that
	// a mistaken ceiling costs little once it is undone.
	minInitialShare = 0.5
)

// These constants decide when latency suggests a queue.
const (
	// latencyTolerance is the multiple of the base latency that may mean a queue. Less
	// is ordinary variation.
	latencyTolerance = 2
	// latencySlack, in seconds, is added to the tolerance for scheduling and network jitter.
	latencySlack = 0.020
	// toleranceTimeoutDivisor bounds the tolerance at timeout/toleranceTimeoutDivisor, so
	// that a slow receiver's queue is noticed before requests time out.
	toleranceTimeoutDivisor = 3
	// minTolerance is the multiple of the base latency that this bound always leaves, so
	// that the base itself never looks like a queue.
	minTolerance = 1.25
	// minLatency, in seconds, keeps logarithms and quotients of a latency finite.
	minLatency = 1e-6

	// nearTimeout is the share of the timeout from which even steady events wait for a
	// trial, because they would soon fail otherwise.
	nearTimeout = 0.85
	// slowRun is the number of consecutive slow successes that rules out chance.
	slowRun = 6
	// goodputTimeoutShare is the share of the timeout over which the rate of slow successes
	// is averaged. It is short enough to react before requests time out.
	goodputTimeoutShare = 0.25
	// That rate is believed once it covers goodputLatencyShare of a latency, or
	// enoughGoodputSeconds. A shorter measurement may see only one cluster of responses.
	goodputLatencyShare  = 0.5
	enoughGoodputSeconds = 1

	// A round has as many requests as are in flight, but at least minRound for a reliable
	// mean, and at most maxRound for a prompt one.
	minRound, maxRound = 8, 32
	// minRoundSuccesses is the fewest successes whose latencies give a usable mean and variance.
	minRoundSuccesses = 3
	// steadyRoundShare is the share of steady events in a round from which it starts no
	// trial, which would make them late.
	steadyRoundShare = 0.5
)

// These constants govern trials, and the base latency and knee that they yield.
const (
	// trialMargin is the share of the estimated knee that a trial sends, so that the queue drains.
	trialMargin = 0.8
	// trialEffectShare is the share of the predicted fall in latency that proves a queue.
	// The rest allows for noise.
	trialEffectShare = 0.5
	// shortQueue is the multiple of the base latency up to which a trial corrects the base.
	// A longer queue may not have drained when the trial is measured.
	shortQueue = 8

	// baseWeight is a round's weight in the base latency, so that one unusual round moves it little.
	baseWeight = 0.25
	// baseConcurrencyWeight is a faster round's weight in the base concurrency. It is below 1
	// because a round may be fast by chance.
	baseConcurrencyWeight = 0.5
	// sameConcurrency is the multiple of the base concurrency up to which a slower round
	// shows a slower receiver and not a queue.
	sameConcurrency = 1.1

	// A knee is forgotten if latency is tolerable at staleKneeFactor times its concurrency
	// plus staleKneeSlack requests. A queue would be well over the tolerance there, even at a knee of 1.
	staleKneeFactor = 3
	staleKneeSlack  = 3
)

// window is the concurrency that a receiver's latency permits.
type window struct {
	config          Config
	size            float64 // requests in flight
	base            float64 // latency without a queue, in seconds; 0 until it is measured
	baseConcurrency float64 // the concurrency at which base was measured
	round           round

	slow    int          // consecutive successes over the tolerance
	goodput goodputMeter // the rate of those successes
	trial   measurement  // a slow round, while a smaller window tests whether it was a queue
	knee    float64      // the concurrency from which the receiver queues; 0 if it does not
}

func newWindow(c Config) window { return window{config: c, size: float64(c.Initial)} }

func (w *window) fixed() bool { return !w.config.Adaptive && w.config.Initial == w.config.Maximum }

func (w *window) testing() bool { return w.trial.latency > 0 }

// restrictsSteady reports whether steady events must wait for the window, because a
// queue is proven or being tested.
func (w *window) restrictsSteady() bool { return w.testing() || w.knee > 0 }

// tolerated returns the latency above which a queue is suspected.
func (w *window) tolerated(base float64) float64 {
	return min(latencyTolerance*base+latencySlack, max(w.config.Timeout.Seconds()/toleranceTimeoutDivisor, minTolerance*base))
}

// started extends the window for a steady event, and opens a round if none is open.
func (w *window) started(r Request) {
	if r.steady && !w.restrictsSteady() {
		w.size = max(w.size, float64(r.concurrency+1)) // leaves room for retries
	}
	if w.round.size == 0 {
		w.round.first = r.index
		w.round.size = min(max(r.concurrency, minRound), maxRound)
	}
}

// done registers the end of a request. active is the number still in flight.
func (w *window) done(now time.Time, r Request, outcome Outcome, active int) {
	if w.fixed() {
		return
	}
	latency := max(now.Sub(r.started).Seconds(), minLatency)
	if w.round.add(r, latency, outcome) {
		w.endRound()
	}
	if outcome != Succeeded {
		return
	}
	if w.base == 0 || latency <= w.tolerated(w.base) || w.testing() {
		w.slow = 0
		w.goodput = goodputMeter{}
		return
	}
	w.slow++
	// By Little's law, the requests in flight would take this long to finish.
	wait := float64(active) / w.goodput.add(now, time.Duration(float64(w.config.Timeout)*goodputTimeoutShare))
	reliable := w.slow >= slowRun && w.goodput.seconds > min(latency*goodputLatencyShare, enoughGoodputSeconds)
	if reliable && wait > nearTimeout*w.config.Timeout.Seconds() {
		w.startTrial(measurement{concurrency: float64(active), latency: wait})
	}
}

// stayNear keeps the window from running far ahead of a ceiling, which may be lifted.
func (w *window) stayNear(ceiling float64) {
	if !w.fixed() {
		w.size = min(w.size, max(ceilingHeadroom*ceiling, float64(w.config.Initial)*minInitialShare))
	}
}

// grow raises the window after a success, if it is in use. The gain per round trip
// falls to 1 as the latency reaches the tolerance.
func (w *window) grow(r Request, took time.Duration) {
	if w.testing() || w.fixed() {
		return
	}
	base := w.base
	if base == 0 && w.round.successes > 0 {
		base = w.round.mean().latency
	}
	latency := max(took.Seconds(), minLatency)
	headroom := w.tolerated(base) / latency
	// If the growth only builds a queue, its requests must not time out.
	gain := min(headroom*headroom, maxGain, max(w.config.Timeout.Seconds()*gainTimeoutShare/latency, minTimeoutGain))
	if w.knee > 0 {
		gain = min(headroom*kneeHeadroomShare, maxKneeGain)
	}
	if used := gain*gain*float64(r.concurrency+1) > w.size; used && gain > 1 {
		w.size = min(w.size+gain-1, float64(w.config.Maximum))
	}
}

// endRound uses a complete round to set the base latency, or to start or end a trial.
func (w *window) endRound() {
	r := w.round
	w.round = round{}
	if r.successes < minRoundSuccesses {
		return
	}
	m := r.mean()
	inflated := w.base > 0 && m.latency > w.tolerated(w.base)*r.uncertainty()
	switch {
	case w.base == 0:
		w.base = m.latency
		w.baseConcurrency = m.concurrency
	case w.testing():
		w.endTrial(m)
	case inflated && float64(r.steady) < steadyRoundShare*float64(r.done):
		w.startTrial(m)
	case inflated: // events are on time, and a trial would delay them
	default:
		w.updateBase(m)
		if m.concurrency > staleKneeFactor*w.knee+staleKneeSlack {
			w.knee = 0
		}
	}
}

// updateBase averages the rounds that cannot have had a longer queue than the base.
func (w *window) updateBase(m measurement) {
	if m.latency < w.base {
		w.baseConcurrency += max(m.concurrency-w.baseConcurrency, 0) * baseConcurrencyWeight
	} else if m.concurrency > w.baseConcurrency*sameConcurrency {
		return
	}
	w.base *= math.Pow(m.latency/w.base, baseWeight)
}

// startTrial lowers the window to just below the concurrency that would explain the
// latency as a queue.
func (w *window) startTrial(m measurement) {
	w.trial = m
	w.size = max(trialMargin*m.concurrency*(w.base/m.latency), 1)
	w.round = round{}
}

// endTrial decides whether the latency followed the concurrency down.
func (w *window) endTrial(m measurement) {
	before := w.trial
	w.trial = measurement{}
	w.slow = 0
	w.baseConcurrency = m.concurrency
	// A queue shortens in proportion to all nodes' load.
	expected := (1 - m.concurrency/before.concurrency) / float64(w.config.Nodes)
	if m.latency < before.latency*(1-expected*trialEffectShare) {
		if before.latency < w.base*shortQueue {
			w.base = math.Sqrt(w.base * m.latency)
		}
		w.knee = max(before.concurrency*w.base/before.latency, 1)
		return
	}
	w.base = m.latency
	w.knee = 0
}
