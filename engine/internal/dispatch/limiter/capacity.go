package limiter

import (
	"math"
	"net/http"
	"time"
)

const (
	// minRate is the lowest rate ceiling, in requests per second. It is just below a quota
	// of one per second, and still yields the successes that raise a ceiling again.
	minRate = 0.8
	// cutFactor is the share of a failing load that a cut keeps. Cuts are small because
	// they repeat while failures continue.
	cutFactor = 0.92
	// deepestRateCut is the lowest share of a rate ceiling that is believed as the recent
	// rate. A lower measurement comes from a pause in sending, not from the receiver.
	deepestRateCut = 0.75
	// plausibleBackground is the highest failure rate that a working receiver is assumed
	// to have. More failures are tested with a cut, even if no knee is visible.
	plausibleBackground = 0.3
	// minServedDivisor bounds the estimate of the served requests at concurrency/minServedDivisor.
	// A slow failure overlaps many fast ones, which would otherwise reduce the estimate to nothing.
	minServedDivisor = 8
)

// ceilings has one ceiling for each kind of load.
type ceilings [loadKinds]ceiling

// limited reports whether any ceiling is set.
func (c *ceilings) limited() bool { return c[concurrencyLoad].set() || c[rateLoad].set() }

// capacity holds what failures have shown about a receiver.
type capacity struct {
	ceilings  ceilings
	confirmed ceilings  // the last ceilings under which a request succeeded
	accepted  rateMeter // requests that have not been refused

	load       loadKind // the kind of load that explained the last failures
	status     int      // the status of those failures
	background background

	firstAfter int // index of the first request under the present ceilings
	successes  int // successful requests from firstAfter on
}

// failure is a failed request.
type failure struct {
	Request
	status int
	onTime bool // steady events are being sent on arrival
	others int  // requests that failed while this one was in flight
	active int  // requests that remain in flight
}

// served returns how many of the requests beside the failed one did not fail.
func (f failure) served() float64 {
	return float64(max(f.concurrency-1-f.others, f.concurrency/minServedDivisor, 1))
}

// Refusal reports whether a status declares overload or a rate limit.
func Refusal(status int) bool {
	return status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable
}

func (c *capacity) concurrency() *ceiling { return &c.ceilings[concurrencyLoad] }

// succeeded moves the ceilings toward their next probe. Only a request that started
// under the present ceilings confirms them.
func (c *capacity) succeeded(r Request) {
	c.concurrency().succeeded(float64(r.concurrency))
	c.ceilings[rateLoad].succeeded(c.accepted.rate)
	if r.index < c.firstAfter {
		return
	}
	c.successes++
	c.confirmed = c.ceilings
	if c.ceilings[c.load].holding() {
		c.background.observe(false)
	}
}

// undo restores the last ceilings under which a request succeeded.
func (c *capacity) undo(h *history) {
	c.ceilings = c.confirmed
	c.firstAfter = h.next()
	c.background.beforeCut = 0
	h.forget()
}

// failed lowers a ceiling if load explains a failure.
func (c *capacity) failed(now time.Time, f failure, h *history) {
	if Refusal(f.status) {
		// A quota counts accepted requests, so remove what remains of this one in the average.
		c.accepted.add(now, -decay(now.Sub(f.started), rateMemory))
	}
	known := c.ceilings.limited() && f.status == c.status
	if f.index < c.firstAfter {
		// The ceiling was set while this request still counted as served.
		if ceiling := c.concurrency(); known && c.load == concurrencyLoad {
			ceiling.knee = min(ceiling.knee, max(f.served(), float64(f.active)))
		}
		return
	}
	if known && c.successes == 0 {
		return // an outage, or a quota that is used up
	}
	required := float64(significance)
	if f.onTime && !c.ceilings.limited() {
		required = onTimeSignificance
	}
	if e, found := h.evidence(f.index, c.mayBeRate(f)); found && e.strength >= required {
		c.learn(f, e)
		c.lowerToKnee(now, f, e.knee, h)
		h.discard(e)
		return
	}
	// Requests at one constant load show no knee, so they are compared with the background.
	if known {
		c.compareWithBackground(now, f, h)
		return
	}
	if _, strength := h.excess(f.index, c.firstAfter, plausibleBackground); strength >= required && h.interleaved(f.index) {
		c.learn(f, evidence{load: concurrencyLoad})
		c.lowerToKnee(now, f, 1, h)
	}
}

// mayBeRate reports whether a rate limit may explain a failure.
func (c *capacity) mayBeRate(f failure) bool {
	if !Refusal(f.status) || !c.accepted.settled() {
		return false
	}
	// While the concurrency is being probed, the rate rises with it.
	probing := c.load == concurrencyLoad && c.concurrency().probing()
	return !probing || float64(f.concurrency) <= c.concurrency().knee
}

// learn records which load and status the evidence concerns. A new status has its own
// background, so the old estimate is dropped.
func (c *capacity) learn(f failure, e evidence) {
	if f.status != c.status || !c.ceilings.limited() {
		c.background = newBackground(f.status, e.below)
	}
	c.background.kneeFound(e.below)
	c.load = e.load
	c.status = f.status
}

// lowerToKnee sets a ceiling after new evidence. A concurrency is not set below what
// the receiver is serving, because the evidence has gaps where nothing was sent.
func (c *capacity) lowerToKnee(now time.Time, f failure, concurrency float64, h *history) {
	ceiling := &c.ceilings[c.load]
	if c.load == concurrencyLoad {
		c.lower(max(concurrency, min(f.served(), ceiling.limit()-1)), h)
		return
	}
	rate := c.accepted.add(now, 0)
	if ceiling.holding() {
		rate = min(max(rate, ceiling.knee*deepestRateCut), ceiling.knee)
	}
	c.lower(rate*cutFactor, h)
}

// compareWithBackground lowers a ceiling under which failures continue, or undoes such
// cuts if they do not help.
func (c *capacity) compareWithBackground(now time.Time, f failure, h *history) {
	ceiling := &c.ceilings[c.load]
	tolerated := c.background.rate() + toleratedExcess
	if ceiling.holding() {
		c.background.observe(true)
	}
	recent, strength := h.excess(f.index, c.firstAfter, tolerated)
	if strength < excessSignificance {
		return
	}
	if !ceiling.holding() {
		c.background.beforeCut = 0
		c.lowerToKnee(now, f, min(ceiling.knee, f.served()), h)
		return
	}
	switch c.background.judge(ceiling.knee, c.successes) {
	case undoCuts:
		ceiling.knee = c.background.adopt(recent.failureRate())
		c.firstAfter = h.next()
	case cutAgain:
		c.lower(ceiling.knee*cutFactor, h)
	}
}

// lower sets the ceiling of the load that the last evidence concerned.
func (c *capacity) lower(knee float64, h *history) {
	if c.load == concurrencyLoad {
		c.concurrency().lower(max(math.Floor(knee), 1), 1)
	} else {
		c.ceilings[rateLoad].lower(max(knee, minRate), 0)
	}
	c.firstAfter = h.next()
	c.successes = 0
}
