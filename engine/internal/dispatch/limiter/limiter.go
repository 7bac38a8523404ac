// Package limiter decides how much load a receiver gets.
//
// A receiver is assumed to have capacity until its responses get worse as the load
// rises. Errors or latency that are the same at every load are no such evidence.
//
//   - The window follows the requests that succeed. It multiplies every round trip
//     while latency stays flat, and stops near the knee if latency rises with it.
//   - Events that arrive at a steady rate extend the window instead of waiting for it.
//   - If failures are more frequent above some concurrency or request rate, that load
//     becomes a ceiling, which is probed from time to time.
//   - With Config.SlowStart, the window applies only once the throughput has grown with the
//     concurrency, from one request up to the initial window.
//
// The package has no clock, goroutines or locks.
package limiter

import (
	"math"
	"time"
)

const (
	// windowMemory is the idle time after which the window starts again, because a
	// receiver may have scaled down.
	windowMemory = time.Minute
	// ceilingMemory is the idle time after which everything is forgotten. It is longer,
	// because finding a ceiling again costs failures.
	ceilingMemory = 10 * time.Minute

	// pacingCatchUp is how late a paced request may start without delaying the next, so
	// that late timers do not lower the rate.
	pacingCatchUp = 100 * time.Millisecond

	// maxBackoff is the share of the limit that backoff can take. The rest detects a recovery.
	maxBackoff = 0.9
	// backoffPerResponse is the backoff, in requests, that a response other than a failure
	// removes. A failure adds 1, so backoff builds up only if over a third of the requests fail.
	backoffPerResponse = 0.5
	// growthBackoffDivisor stops the window's growth at a backoff of size/growthBackoffDivisor,
	// where growth would only cancel the backoff.
	growthBackoffDivisor = 3

	// Failures delay the next start once the backoff exceeds both pacedBackoffShare of the
	// limit and minPacedBackoff requests. Less backoff occurs by chance.
	pacedBackoffShare = 0.5
	minPacedBackoff   = 2
	// failureSpacing is that delay, as a multiple of the interval between successes at the
	// full limit. Failures then consume a backlog more slowly than successes would.
	failureSpacing = 2
)

// refillWithin is how long after the start of a pause paced requests may catch up by
// rateMemory, because the receiver's quota refills during the pause.
const refillWithin = 2 * rateMemory

// Outcome is how a request ended.
type Outcome int

// The outcomes.
const (
	Ignored   Outcome = iota // says nothing about the receiver
	Succeeded                // a 2xx
	Declined                 // rejected for a reason other than load
	Failed                   // an error or timeout that load may have caused
)

// Config is a node's part of an endpoint's limits.
type Config struct {
	Initial, Maximum int           // requests in flight; if they are equal, the window is fixed
	Adaptive         bool          // the window is not fixed, even if it starts at Maximum
	SlowStart        bool          // start with one request, and reach Initial only if the throughput grows
	SlowRestart      bool          // start in that way after an outage, even without SlowStart
	Nodes            int           // nodes that send to the receiver, including this one
	Secondary        bool          // another node can take over this node's requests
	Timeout          time.Duration // the time after which a request fails
}

// Limiter limits one node's requests to one endpoint. Call Configure before use.
type Limiter struct {
	config   Config
	window   window
	arrivals arrivalMeter
	history  history
	capacity capacity
	silence  silence
	start    slowStart
	pileUp   pileUp
	down     bool // see Down

	failures     int // requests that have failed so far
	inFlight     int
	lastSteady   time.Time // when the last steady event started
	lastPause    time.Time // when a response last paused the requests
	standbyUntil time.Time
	nextStart    time.Time
	// backoff is the part of the limit that recent failures leave unused. It keeps fast
	// failures from consuming a backlog, and yields samples at a lower concurrency.
	backoff float64
}

// Request identifies a request between Start and Done.
type Request struct {
	started     time.Time
	index       int // position in the order of starts
	concurrency int // active requests at the start, including this one
	steady      bool
	failures    int // Limiter.failures at the start
}

// Configure sets the limits. A change restarts the window.
func (l *Limiter) Configure(c Config) {
	if c != l.config {
		l.config = c
		l.window = newWindow(c)
		l.start = newSlowStart(c)
		l.standbyUntil = time.Time{}
	}
}

// Limit returns how many requests may be in flight.
func (l *Limiter) Limit() int {
	limit := l.allowance()
	// The first failure costs nothing, because healthy receivers also fail now and then.
	limit -= min(max(math.Floor(l.backoff)-1, 0), limit*maxBackoff)
	total := max(int(limit), 1) + l.history.stalled
	if l.startingSlowly() {
		total = min(total, l.start.limit(l.history.stalled))
	}
	return min(max(total, l.silence.limit), l.config.Maximum)
}

func (l *Limiter) startingSlowly() bool { return l.start.running() && !l.down }

// Maximum returns the highest value that Limit can reach.
func (l *Limiter) Maximum() int { return l.config.Maximum }

// allowance returns the limit before backoff, for requests that are not stalled.
func (l *Limiter) allowance() float64 {
	return min(l.window.size, l.capacity.concurrency().limit())
}

// active returns the number of requests in flight that are not stalled.
func (l *Limiter) active() int { return l.inFlight - l.history.stalled }

// Blocked notes that a delivery is waiting for the limit. If the requests in flight
// may all be hanging, or a slow start expects a response soon, it raises the limit by one.
// It returns when to call it again, or the zero time.
func (l *Limiter) Blocked(now time.Time) time.Time {
	if l.inFlight == 0 || l.inFlight >= l.config.Maximum {
		return time.Time{}
	}
	if l.startingSlowly() {
		if l.silence.latency == 0 {
			return time.Time{} // the receiver may need the whole timeout for one request
		}
		if next := l.start.blocked(now, l.silence.since); !next.IsZero() {
			return next
		}
	}
	return l.silence.blocked(now, l.inFlight)
}

// Shared reports whether other nodes send to the same receiver.
func (l *Limiter) Shared() bool { return l.config.Nodes > 1 }

// NotBefore returns the earliest start of the next request. It is in the future
// only under a rate ceiling, or while most requests fail.
func (l *Limiter) NotBefore() time.Time { return l.nextStart }

// Arrived registers a new event, and reports whether it is part of a steady stream
// rather than of a burst.
func (l *Limiter) Arrived(now time.Time) (steady bool) {
	return l.arrivals.add(now)
}

// AdmitsSteady reports whether a steady event may start although the limit is reached.
func (l *Limiter) AdmitsSteady() bool {
	if l.inFlight >= l.config.Maximum || l.startingSlowly() {
		return false
	}
	return !l.capacity.concurrency().set() && !l.window.restrictsSteady()
}

// ExpectsSteady reports whether an event that arrives now would start although the
// limit is reached.
func (l *Limiter) ExpectsSteady(now time.Time) bool {
	arrivals := l.arrivals
	return l.AdmitsSteady() && arrivals.add(now)
}

// Paused notes that a response has paused the requests, as Retry-After does.
func (l *Limiter) Paused(now time.Time) { l.lastPause = now }

// Recovered undoes the effects of an outage, whose failures say nothing about capacity.
func (l *Limiter) Recovered() {
	l.capacity.undo(&l.history)
	l.nextStart = time.Time{}
	l.backoff = 0
}

// RestartSlowStart begins a slow start, if the configuration has one, because a receiver that returns
// from an outage may have less capacity than before.
func (l *Limiter) RestartSlowStart() {
	c := l.config
	c.SlowStart = c.SlowStart || c.SlowRestart
	if c.SlowStart {
		l.window = newWindow(l.config)
		l.start = newSlowStart(c)
	}
}

// StartSlowly begins a slow start, whatever the configuration, before a backlog is sent.
func (l *Limiter) StartSlowly(now time.Time) {
	l.window = newWindow(l.config)
	l.start = newSlowStart(Config{SlowStart: true, Timeout: l.config.Timeout})
	if l.inFlight == 0 {
		l.silence.since = now // otherwise Expire could end it before the first request
	}
}

// Unthrottle undoes the effects of all failures.
func (l *Limiter) Unthrottle() {
	l.capacity.confirmed = ceilings{}
	l.Recovered()
}

// Down notes that the receiver fails at any load. It undoes the effects of all failures,
// and suspends a slow start until the next success, unless a pile-up explains the failures.
func (l *Limiter) Down(now time.Time) {
	l.Unthrottle()
	l.down = !l.PilesUp(now)
}

// Expire forgets what an idle receiver's responses have shown, and frees its memory.
func (l *Limiter) Expire(now time.Time) {
	if l.inFlight > 0 {
		return
	}
	idle := now.Sub(l.silence.since)
	if idle > windowMemory {
		l.window.size = min(l.window.size, float64(l.config.Initial))
		l.backoff = 0
	}
	if idle > ceilingMemory {
		l.window = newWindow(l.config)
		l.start = newSlowStart(l.config)
		l.pileUp = pileUp{}
		l.down = false
		l.history = history{}
		l.capacity = capacity{}
	}
}

// Start registers a request. steady is the result of Arrived for its event.
func (l *Limiter) Start(now time.Time, steady bool) Request {
	if l.inFlight == 0 {
		l.Expire(now)
		l.silence.since = now
	}
	if steady {
		l.lastSteady = now
	}
	l.inFlight++
	r := Request{started: now, concurrency: l.active(), steady: steady, failures: l.failures}
	r.index = l.history.add(now, r.concurrency, l.capacity.accepted.add(now, 1))
	if !l.start.running() {
		l.window.started(r)
	}
	l.pace(now)
	return r
}

// pace spaces requests under the rate ceiling.
func (l *Limiter) pace(now time.Time) {
	rate := &l.capacity.ceilings[rateLoad]
	if !rate.set() {
		return
	}
	catchUp := pacingCatchUp
	if now.Sub(l.lastPause) < refillWithin {
		catchUp = rateMemory
	}
	l.delayStart(now.Add(-catchUp))
	l.nextStart = l.nextStart.Add(time.Duration(float64(time.Second) / rate.limit()))
}

// delayStart postpones the next start. It never makes it earlier.
func (l *Limiter) delayStart(until time.Time) {
	if until.After(l.nextStart) {
		l.nextStart = until
	}
}

// Done registers the outcome of a request, with the status of its response or 0.
func (l *Limiter) Done(now time.Time, r Request, outcome Outcome, status int) {
	l.inFlight--
	l.history.finish(r, outcome, status)
	if l.startingSlowly() {
		l.advanceSlowStart(now, r, outcome, status)
	}
	l.silence.responded(now, r, outcome)
	l.window.done(now, r, outcome, l.active())
	switch outcome {
	case Succeeded:
		l.reduceBackoff()
		l.succeeded(now, r)
	case Declined:
		l.reduceBackoff()
	case Failed:
		l.failed(now, r, status)
	}
	l.window.stayNear(l.capacity.concurrency().limit())
	l.considerStandby(now, r, outcome, status)
}

// advanceSlowStart passes an outcome to the slow start, and ends it at the initial window.
func (l *Limiter) advanceSlowStart(now time.Time, r Request, outcome Outcome, status int) {
	switch {
	case status != 0:
		failed := outcome == Failed || outcome == Ignored
		l.start.responded(r, now.Sub(r.started), now.Sub(l.silence.since), failed)
	case outcome == Failed:
		l.start.unanswered(r.index < l.history.stalledBelow)
	}
	if l.start.size >= float64(l.config.Initial*l.config.Nodes) {
		l.window.size = min(l.start.size, float64(l.config.Maximum))
		l.start = slowStart{}
	}
}

// reduceBackoff credits a response that shows no overload.
func (l *Limiter) reduceBackoff() { l.backoff = max(l.backoff-backoffPerResponse, 0) }

func (l *Limiter) succeeded(now time.Time, r Request) {
	latency := now.Sub(r.started)
	l.history.stallBefore(r.started.Add(-l.silence.stallAfter(latency)))
	l.capacity.succeeded(r)
	l.down = false
	if l.config.SlowStart {
		l.pileUp.succeeded(now, latency, l.inFlight > l.Limit())
	}
	if !l.start.running() && l.backoff < l.window.size/growthBackoffDivisor {
		l.window.grow(r, latency)
	}
}

func (l *Limiter) failed(now time.Time, r Request, status int) {
	if status == 0 {
		l.pileUp.unanswered(now, r)
	}
	l.backoff = min(l.backoff+1, l.allowance())
	if l.backoff > max(l.allowance()*pacedBackoffShare, minPacedBackoff) {
		// Even one request at a time could fail much faster than the receiver works.
		l.delayStart(now.Add(time.Duration(failureSpacing * float64(l.silence.latency) / l.allowance())))
	}
	f := failure{Request: r, status: status, onTime: now.Sub(l.lastSteady) < streamGap, others: l.failures - r.failures, active: l.active()}
	l.capacity.failed(now, f, &l.history)
	l.failures++
	if r.index < l.capacity.firstAfter && l.capacity.concurrency().set() {
		l.backoff = 0 // the ceiling accounts for this failure
	}
}
