// Package limiter finds how many concurrent requests a receiver can handle.
//
// The limit doubles every round trip while it is in use and latency is stable.
// Failures and rising latency lower it and set a ceiling, above which it grows
// cautiously. A decrease that does not help is undone, because the failures or the
// latency then do not depend on load. The limit stays between 1 and the maximum.
//
// The package has no clock, goroutines or locks.
package limiter

import (
	"math"
	"time"
)

const (
	minHold = time.Second // without growth after a failure; doubles each time growth fails again
	maxHold = 16 * time.Second

	failedAloneMemory = 5 * time.Second  // for which an error without concurrency excuses other errors
	margin            = 0.9              // share of the measured capacity to use
	retryHold         = 10 * time.Second // without growth after an overload, while retries are being sent
	idleReset         = time.Minute      // without requests, after which the limit starts again
	maxDeclined       = 64               // the highest limit that Declined outcomes can reach
)

// Outcome is how a request ended.
type Outcome int

// The outcomes.
const (
	Ignored     Outcome = iota // says nothing about capacity
	Succeeded                  // a 2xx
	Declined                   // rejected for a reason other than load
	Failed                     // an error that load may have caused
	Overloaded                 // a 502, 503 or 504
	RateLimited                // a 429
	TimedOut
)

// Limiter is the concurrency limit of one endpoint. Call SetBounds before use.
type Limiter struct {
	initial, maximum float64
	limit            float64
	ceiling          float64 // the limit after the last decrease; 0 during slow start
	inFlight         int
	served           int // requests in flight at the last decrease, less those that have failed since
	generation       int // counts decreases, to recognize requests that started before the last one

	hold                           time.Duration
	holdUntil, overloadAt, retryAt time.Time
	lastLatency                    time.Duration // of the last success
	lastSuccess, lastDone          time.Time
	failedAloneAt                  time.Time

	latency  latencyMonitor
	failures failureMonitor
	pacer    pacer
}

// Request identifies a request between Start and Done.
type Request struct {
	started    time.Time
	inFlight   int // including this request
	generation int
	round      int
}

// SetBounds sets the initial and the highest limit. A change restarts the limit.
func (l *Limiter) SetBounds(initial, maximum int) {
	if i, m := float64(initial), float64(maximum); i != l.initial || m != l.maximum {
		l.initial, l.maximum, l.limit, l.ceiling = i, m, i, 0
	}
}

// SetShared tells the limiter whether other nodes send to the same receiver.
func (l *Limiter) SetShared(shared bool) { l.latency.shared = shared }

// Limit returns how many requests may be in flight.
func (l *Limiter) Limit() int { return int(l.limit) }

// NotBefore returns the earliest start of the next request. It is in the future
// only for a receiver that responds with 429 even to one request at a time.
func (l *Limiter) NotBefore() time.Time { return l.pacer.next }

// Recovered resumes slow start after an outage, whose failures say nothing about
// the receiver's capacity.
func (l *Limiter) Recovered() {
	l.restore(l.limit)
	l.failures.episode = episode{}
}

// Unthrottle undoes the effects of all failures.
func (l *Limiter) Unthrottle() {
	l.Recovered()
	l.limit, l.pacer = max(l.limit, l.initial), pacer{}
}

// Start registers a request.
func (l *Limiter) Start(now time.Time, retry bool) Request {
	if l.inFlight == 0 && now.Sub(l.lastDone) > idleReset {
		l.limit, l.hold = min(l.limit, l.initial), 0
	}
	if retry {
		l.retryAt = now
	}
	l.inFlight++
	l.pacer.start(now)
	return Request{started: now, inFlight: l.inFlight, generation: l.generation, round: l.latency.start(l.limit)}
}

// Done registers the outcome of a request.
func (l *Limiter) Done(now time.Time, r Request, outcome Outcome) {
	took := now.Sub(r.started)
	if l.latency.done(r, took, outcome == Succeeded) {
		l.endRound()
	}
	switch outcome {
	case Ignored:
	case Succeeded:
		l.failures.succeeded(r.generation == l.generation)
		l.pacer.succeeded()
		l.lastSuccess, l.lastLatency = now, took
		if r.generation == l.generation && l.latency.stable(took) {
			l.grow(now, r)
		}
	case Declined:
		if l.limit < maxDeclined {
			l.grow(now, r)
		}
	default:
		l.failed(now, r, outcome)
	}
	l.inFlight--
	l.lastDone = now
}

func (l *Limiter) endRound() {
	floor := l.initial
	if l.lastLatency > longLatency && l.initial < l.maximum {
		floor = 1 // even the initial limit may queue requests until they time out
	}
	switch verdict, limit := l.latency.evaluate(l.limit, floor); verdict {
	case decrease:
		l.limit, l.ceiling = limit, limit
	case restore:
		l.limit, l.ceiling = min(limit, l.maximum), 0
	}
}

// grow adds one per response below the ceiling, which doubles the limit every
// round trip. Above the ceiling, only the excess doubles.
func (l *Limiter) grow(now time.Time, r Request) {
	unused := l.limit >= l.initial && float64(2*max(r.inFlight, l.inFlight)) < l.limit
	// A second rejection postpones an event by minutes, so retries do not test the ceiling.
	retrying := now.Sub(l.overloadAt) < retryHold && now.Sub(l.retryAt) < minHold
	if unused || retrying || now.Before(l.holdUntil) || l.pacer.interval > 0 {
		return
	}
	step := min((l.limit-l.ceiling+1)/l.limit, 1)
	switch {
	case l.limit < l.ceiling:
		step = 1
	case l.hold > minHold && l.limit < 4*l.ceiling: // the ceiling was confirmed by a second failure
		step = min(step, 0.1)
	}
	l.limit = min(l.limit+step, l.maximum)
}

func (l *Limiter) failed(now time.Time, r Request, outcome Outcome) {
	alone := r.inFlight == 1 && l.inFlight == 1
	if r.inFlight == 1 && outcome == Failed {
		l.failedAloneAt = now
		l.restore(l.initial)
	}
	// Overload is less likely to be the cause while much of a grown limit is unused.
	ambiguous := outcome == Failed || (l.limit > l.initial && float64(max(r.inFlight, l.inFlight)) < 0.75*l.limit)
	switch {
	case l.failures.tolerate(l.limit, ambiguous):
	case outcome == RateLimited && (alone || l.pacer.interval > 0):
		if rate := l.pacer.rejected(now); rate > 0 {
			l.failures.setBackground(rate)
			l.restore(l.initial)
		}
	case alone && outcome != TimedOut: // no limit would have prevented this failure
		if before, useless := l.failures.decreased(1, 1, false); useless {
			l.restore(max(before, l.initial))
		}
	default:
		l.backOff(now, r, outcome)
	}
}

// restore raises the limit to at least the given value and resumes slow start.
func (l *Limiter) restore(limit float64) {
	l.limit, l.ceiling = min(max(l.limit, limit), l.maximum), 0
	l.hold, l.holdUntil, l.overloadAt = 0, time.Time{}, time.Time{}
}

// floor returns how far a failure may lower the limit.
func (l *Limiter) floor(now time.Time, r Request, outcome Outcome) float64 {
	switch {
	case outcome == Failed && (now.Sub(l.failedAloneAt) < failedAloneMemory || now.Sub(l.lastSuccess) > 2*l.lastLatency):
		// An overloaded receiver would keep completing requests, and would accept a single one.
		return min(l.limit, l.initial)
	case outcome == Failed && now.Sub(r.started) > l.lastLatency*3/4: // shedding load is faster than working
		return min(l.limit, l.initial)
	case outcome == TimedOut && l.lastLatency < now.Sub(r.started)/4:
		// No queue was building up, so single events may hang. They must not hold the only request.
		return min(l.limit, max(l.initial/2, 1))
	}
	return 1
}

func (l *Limiter) backOff(now time.Time, r Request, outcome Outcome) {
	limit, floor := l.limit, l.floor(now, r, outcome)
	if floor == 1 {
		l.overloadAt = now
	}
	if r.generation == l.generation {
		grown := l.limit >= l.ceiling+1
		if grown {
			l.hold = min(max(2*l.hold, minHold), maxHold)
		}
		if before, useless := l.failures.decreased(l.limit, floor, grown); useless {
			l.restore(before)
			return
		}
		if outcome == TimedOut {
			limit /= 2 // the receiver may still be working on abandoned requests
		}
		l.generation++
		l.served = l.inFlight
		l.latency.restart()
	}
	l.served--
	l.limit = max(math.Floor(min(limit, float64(l.served)*margin+0.5)), floor)
	l.ceiling, l.holdUntil = l.limit, now.Add(max(l.hold, minHold))
}
