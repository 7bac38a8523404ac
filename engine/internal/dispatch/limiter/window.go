package limiter

import (
	"math"
	"time"
)

const (
	maxGain          = 4     // growth of the window per round trip
	latencyTolerance = 2     // multiple of the base latency that may mean a queue
	latencySlack     = 0.020 // seconds added to it for scheduling and network jitter

	minLatency = 1e-6

	nearTimeout = 0.85 // share of the timeout from which even steady events wait for a trial
	shortQueue  = 8    // multiple of the base latency up to which a trial is trusted to correct the base
	slowRun     = 6    // consecutive slow responses that are no chance

	minRound, maxRound = 8, 32 // requests in a round
)

// window is the concurrency that a receiver's latency permits.
type window struct {
	config          Config
	size            float64
	base            float64 // latency without a queue, in seconds; 0 until it is measured
	baseConcurrency float64 // at which it was measured
	round           round

	slow    int          // consecutive successes over the tolerance
	goodput goodputMeter // of those successes
	trial   measurement  // a slow round, while a smaller window tests whether it was a queue
	knee    float64      // the concurrency from which the receiver queues; 0 if it does not
}

func newWindow(c Config) window { return window{config: c, size: float64(c.Initial)} }

func (w *window) fixed() bool { return w.config.Initial == w.config.Maximum }

func (w *window) testing() bool { return w.trial.latency > 0 }

func (w *window) restrictsSteady() bool { return w.testing() || w.knee > 0 }

// tolerated returns the latency above which a queue is suspected.
func (w *window) tolerated(base float64) float64 {
	return min(latencyTolerance*base+latencySlack, max(w.config.Timeout.Seconds()/3, 1.25*base))
}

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
	wait := float64(active) / w.goodput.add(now, w.config.Timeout/4)
	if w.slow >= slowRun && wait > nearTimeout*w.config.Timeout.Seconds() && w.goodput.seconds > min(latency/2, 1) {
		w.startTrial(measurement{concurrency: float64(active), latency: wait})
	}
}

// stayNear keeps the window from running far ahead of a ceiling, which may be lifted.
func (w *window) stayNear(ceiling float64) {
	if !w.fixed() {
		w.size = min(w.size, max(2*ceiling, float64(w.config.Initial)/2))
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
	gain := min(headroom*headroom, maxGain, max(w.config.Timeout.Seconds()/2/latency, 1.25))
	if w.knee > 0 {
		gain = min(headroom*0.7, 1.5) // settles at 1.4 times the base latency
	}
	if used := gain*gain*float64(r.concurrency+1) > w.size; used && gain > 1 {
		w.size = min(w.size+gain-1, float64(w.config.Maximum))
	}
}

func (w *window) endRound() {
	r := w.round
	w.round = round{}
	if r.successes < 3 {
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
	case inflated && 2*r.steady < r.done:
		w.startTrial(m)
	case inflated: // events are on time, and a trial would delay them
	default:
		w.updateBase(m)
		if m.concurrency > 3*w.knee+3 {
			w.knee = 0
		}
	}
}

// updateBase averages the rounds that cannot have had a longer queue than the base.
func (w *window) updateBase(m measurement) {
	if m.latency < w.base {
		w.baseConcurrency += max(m.concurrency-w.baseConcurrency, 0) / 2
	} else if m.concurrency > w.baseConcurrency*1.1 {
		return
	}
	w.base *= math.Pow(m.latency/w.base, 0.25)
}

// startTrial lowers the window to just below the concurrency that would explain the
// latency as a queue.
func (w *window) startTrial(m measurement) {
	w.trial = m
	w.size = max(0.8*m.concurrency*(w.base/m.latency), 1)
	w.round = round{}
}

// endTrial decides whether the latency followed the concurrency down.
func (w *window) endTrial(m measurement) {
	before := w.trial
	w.trial = measurement{}
	w.slow = 0
	w.baseConcurrency = m.concurrency
	// A queue shortens in proportion to all nodes' load. Half of that effect is enough.
	expected := (1 - m.concurrency/before.concurrency) / float64(w.config.Nodes)
	if m.latency < before.latency*(1-expected/2) {
		if before.latency < w.base*shortQueue {
			w.base = math.Sqrt(w.base * m.latency)
		}
		w.knee = max(before.concurrency*w.base/before.latency, 1)
		return
	}
	w.base = m.latency
	w.knee = 0
}
