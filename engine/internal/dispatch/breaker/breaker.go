// Package breaker is a circuit breaker that distinguishes a failing receiver from
// failing events.
//
// Failures of consecutively started requests open it, and it then allows only probes. Failed
// retries restrict only retries, because those events may be the cause. A newly
// published event may probe early, because it is the best test of the receiver.
// serial.go has the probes for short retry schedules.
//
// The package has no clock, goroutines or locks.
package breaker

import "time"

const (
	// Threshold is the number of consecutive failures that opens a breaker.
	Threshold = 10
	// MaxProbeDelay is the longest time between the end of a probe and the next one.
	MaxProbeDelay = 10 * time.Second

	// The delay between probes is this fraction of the outage so far, so a receiver's
	// recovery is noticed about that much late. A new event halves it.
	probeFraction = 4
	minProbeDelay = 200 * time.Millisecond

	firstAttemptThreshold = 3  // first attempts among the failures, from which first attempts are restricted too
	recoveryResponses     = 32 // responses after which the oldest events go first again

	falseAlarmWithin = 2 * time.Second // an opening whose probes fail for less time was caused by events
	maxFalseAlarms   = 4               // each one doubles firstAttemptThreshold, and Threshold for Failed outcomes
	falseAlarmMemory = time.Minute
)

// Outcome is what an attempt shows about the receiver.
type Outcome int

// The outcomes.
const (
	Unknown     Outcome = iota // no request was completed, for a local reason
	Up                         // the receiver accepted or deliberately rejected the event
	Failed                     // a server error that the event may have caused
	Unavailable                // no response, or one that reports overload
	BadEvent                   // a failure that its event is known to cause; it never restricts first attempts
)

// Breaker guards one endpoint. The zero value is closed.
type Breaker struct {
	outage   outage
	schedule time.Duration // see SetSchedule
	upAt     time.Time     // the last outcome Up

	started      int // attempts so far
	probing      bool
	probingEarly bool
	recovery     int // responses left until PrefersNewest ends
	falseAlarms  int
	falseAlarmAt time.Time
}

// outage describes the failures since the receiver was last up.
type outage struct {
	failures, firstAttempts, unavailable int
	lowest, highest                      int // of the failed attempts' numbers

	openedAt, failedAt time.Time // failedAt is the opening, or the end of the last probe
	newEventFailed     time.Time // the end of the last failed probe with a new event
	restrictsFirst     bool      // enough first attempts have failed to restrict them too
	newEvent           bool      // an event was published since the last probe started

	canary canary
}

// Attempt identifies a request between Start and Done.
type Attempt struct {
	Probe  bool
	early  bool // a new event's probe
	retry  bool
	number int
}

// OpenedAt returns when the breaker opened, or the zero time if it is closed.
func (b *Breaker) OpenedAt() time.Time { return b.outage.openedAt }

// State returns "closed", "open" or "half_open".
func (b *Breaker) State(now time.Time) string {
	switch {
	case b.outage.openedAt.IsZero():
		return "closed"
	case !b.probing && !b.probingEarly && now.Before(b.NextProbe(false)):
		return "open"
	}
	return "half_open"
}

// Restricts reports whether retries, or else first attempts, are limited to probes.
func (b *Breaker) Restricts(retry bool) bool {
	return !b.outage.openedAt.IsZero() && (retry || b.outage.restrictsFirst)
}

// OnlyServerErrors reports whether the breaker is open, and every failure since the
// receiver was last up may have been caused by its event.
func (b *Breaker) OnlyServerErrors() bool { return b.Restricts(true) && b.outage.unavailable == 0 }

// PrefersNewest reports whether first attempts should be made newest first, so
// that they do not wait behind a run of failing events.
func (b *Breaker) PrefersNewest() bool { return b.recovery > 0 }

// NewEvent notes that a new event is pending.
func (b *Breaker) NewEvent() { b.outage.newEvent = b.Restricts(false) }

func (b *Breaker) early(retry bool) bool {
	switch {
	case retry:
		return false
	case b.serial():
		return b.Restricts(false) && b.mayPassCanary()
	}
	return b.outage.newEvent
}

// NextProbe returns the earliest start of the next probe of an open breaker.
func (b *Breaker) NextProbe(retry bool) time.Time {
	if b.serial() {
		return b.nextSerialProbe(retry)
	}
	o := &b.outage
	delay := max(o.failedAt.Sub(o.openedAt)/probeFraction, minProbeDelay)
	if b.early(retry) {
		delay /= 2
	}
	return o.failedAt.Add(min(delay, MaxProbeDelay))
}

// Allow reports whether an attempt may start. If not, it returns when to ask
// again; the zero time means after the probe in flight.
func (b *Breaker) Allow(now time.Time, retry bool) (bool, time.Time) {
	if !b.Restricts(retry) {
		return true, time.Time{}
	}
	if b.serial() {
		return b.allowSerial(now, retry)
	}
	// A new event does not wait for the probe of an old one, which may hang.
	if b.probingEarly || (b.probing && !b.early(retry)) {
		return false, time.Time{}
	}
	next := b.NextProbe(retry)
	return !now.Before(next), next
}

// Start registers an attempt that Allow permitted.
func (b *Breaker) Start(retry bool) Attempt {
	b.started++
	a := Attempt{Probe: b.Restricts(retry), retry: retry, number: b.started}
	switch {
	case !a.Probe:
	case b.early(retry):
		a.early = true
		b.probingEarly = true
		b.outage.newEvent = false
		b.outage.canary.earlyProbes++
	default:
		b.probing = true
	}
	return a
}

// Done registers the outcome of an attempt.
func (b *Breaker) Done(now time.Time, a Attempt, outcome Outcome) {
	if a.early {
		b.probingEarly = false
	} else if a.Probe {
		b.probing = false
	}
	switch outcome {
	case Up:
		b.upAt = now
		if b.Restricts(true) && b.outage.failedAt.Sub(b.outage.openedAt) < falseAlarmWithin {
			b.falseAlarms, b.falseAlarmAt = min(b.falseAlarms+1, maxFalseAlarms), now
		}
		if b.outage.newEventFailed.Sub(b.outage.openedAt) >= falseAlarmWithin {
			b.recovery = 0 // the receiver was down, so the oldest events are as good as any
		}
		b.outage, b.recovery = outage{}, max(b.recovery-1, 0)
	case Failed, Unavailable, BadEvent:
		b.fail(now, a, outcome)
	}
}

func (b *Breaker) fail(now time.Time, a Attempt, outcome Outcome) {
	o := &b.outage
	if o.failures == 0 {
		o.lowest = a.number
	}
	o.failures++
	o.lowest = min(o.lowest, a.number)
	o.highest = max(o.highest, a.number)
	if !a.retry && outcome != BadEvent {
		o.firstAttempts++
	}
	if outcome == Unavailable {
		o.unavailable++
	}
	if now.Sub(b.falseAlarmAt) > falseAlarmMemory {
		b.falseAlarms = 0
	}
	if b.enoughFirstAttempts() {
		o.restrictsFirst = true
	}
	switch {
	case !o.openedAt.IsZero():
		if a.Probe {
			o.failedAt = now
		}
		if a.early {
			o.newEventFailed = now
		}
	case !o.consecutive(), b.recentlyUp(now):
		return
	case o.unavailable >= Threshold || o.failures >= Threshold<<b.falseAlarms:
		b.open(now)
	}
	if b.Restricts(false) || o.firstAttempts >= Threshold {
		b.recovery = recoveryResponses
	}
}

// enoughFirstAttempts reports whether so many first attempts have failed that they must be restricted too.
func (b *Breaker) enoughFirstAttempts() bool {
	o := &b.outage
	if b.serial() { // a mistake would delay new events for a whole schedule
		return o.firstAttempts >= Threshold
	}
	return o.firstAttempts >= firstAttemptThreshold<<b.falseAlarms || min(o.firstAttempts, o.unavailable) >= Threshold
}

func (b *Breaker) open(now time.Time) {
	o := &b.outage
	o.openedAt = now
	o.failedAt = now
	o.newEvent = o.restrictsFirst // the backlog may end with events unlike those that failed
}

// consecutive reports whether nearly all requests from the first failed one to the
// last have failed. Failures are often faster than successes, so a run of failed
// responses alone is no outage.
func (o *outage) consecutive() bool { return 10*o.failures >= 9*(o.highest-o.lowest+1) }
