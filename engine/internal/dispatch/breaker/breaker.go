// Package breaker is a circuit breaker that distinguishes a failing receiver from
// failing events.
//
// Consecutive failures open it, and it then allows one probe at a time. Failed
// retries restrict only retries, because those events may be the cause. A newly
// published event may probe early, because it is the best test of the receiver.
//
// The package has no clock, goroutines or locks.
package breaker

import "time"

const (
	// Threshold is the number of consecutive failures that opens a breaker.
	Threshold = 10
	// MaxProbeDelay is the longest time between the end of a probe and the next one.
	MaxProbeDelay = 10 * time.Second

	minProbeDelay  = time.Second
	earlyProbeStep = 200 * time.Millisecond // added to a new event's delay by each new event that failed

	firstAttemptThreshold = 3  // first attempts among the failures, from which first attempts are restricted too
	recoveryResponses     = 32 // responses after which the oldest events go first again

	falseAlarmProbes = 3 // an opening that ends before this many probes fail was caused by events
	maxFalseAlarms   = 4 // each one doubles firstAttemptThreshold, and Threshold for Failed outcomes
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
)

// Breaker guards one endpoint. The zero value is closed.
type Breaker struct {
	outage outage

	probing      bool
	recovery     int // responses left until PrefersNewest ends
	falseAlarms  int
	falseAlarmAt time.Time
}

// outage describes the failures since the receiver was last up.
type outage struct {
	failures, firstAttempts, unavailable int

	openedAt, failedAt  time.Time // failedAt is the opening, or the end of the last probe
	probes, earlyProbes int
	restrictsFirst      bool // enough first attempts have failed to restrict them too
	newEvent            bool // an event was published since the last probe started
}

// Attempt identifies a request between Start and Done.
type Attempt struct {
	Probe bool
	retry bool
}

// OpenedAt returns when the breaker opened, or the zero time if it is closed.
func (b *Breaker) OpenedAt() time.Time { return b.outage.openedAt }

// State returns "closed", "open" or "half_open".
func (b *Breaker) State(now time.Time) string {
	switch {
	case b.outage.openedAt.IsZero():
		return "closed"
	case !b.probing && now.Before(b.NextProbe(false)):
		return "open"
	}
	return "half_open"
}

// Restricts reports whether retries, or else first attempts, are limited to probes.
func (b *Breaker) Restricts(retry bool) bool {
	return !b.outage.openedAt.IsZero() && (retry || b.outage.restrictsFirst)
}

// PrefersNewest reports whether first attempts should be made newest first, so
// that they do not wait behind a run of failing events.
func (b *Breaker) PrefersNewest() bool { return b.recovery > 0 }

// NewEvent notes that a new event is pending.
func (b *Breaker) NewEvent() { b.outage.newEvent = b.Restricts(false) }

// NextProbe returns the earliest start of the next probe of an open breaker.
func (b *Breaker) NextProbe(retry bool) time.Time {
	o := &b.outage
	delay := min(minProbeDelay<<min(o.probes, 4), MaxProbeDelay)
	if o.newEvent && !retry {
		delay = min(delay, time.Duration(o.earlyProbes+1)*earlyProbeStep)
	}
	return o.failedAt.Add(delay)
}

// Allow reports whether an attempt may start. If not, it returns when to ask
// again; the zero time means after the probe in flight.
func (b *Breaker) Allow(now time.Time, retry bool) (bool, time.Time) {
	if !b.Restricts(retry) {
		return true, time.Time{}
	}
	if b.probing {
		return false, time.Time{}
	}
	next := b.NextProbe(retry)
	return !now.Before(next), next
}

// Start registers an attempt that Allow permitted.
func (b *Breaker) Start(retry bool) Attempt {
	a := Attempt{Probe: b.Restricts(retry), retry: retry}
	b.probing = b.probing || a.Probe
	if a.Probe && !retry && b.outage.newEvent {
		b.outage.newEvent = false
		b.outage.earlyProbes++
	}
	return a
}

// Done registers the outcome of an attempt.
func (b *Breaker) Done(now time.Time, a Attempt, outcome Outcome) {
	if a.Probe {
		b.probing = false
	}
	switch outcome {
	case Up:
		if b.Restricts(true) && b.outage.probes < falseAlarmProbes {
			b.falseAlarms, b.falseAlarmAt = min(b.falseAlarms+1, maxFalseAlarms), now
		}
		b.outage, b.recovery = outage{}, max(b.recovery-1, 0)
	case Failed, Unavailable:
		b.fail(now, a, outcome)
	}
}

func (b *Breaker) fail(now time.Time, a Attempt, outcome Outcome) {
	o := &b.outage
	o.failures++
	if !a.retry {
		o.firstAttempts++
	}
	if outcome == Unavailable {
		o.unavailable++
	}
	if now.Sub(b.falseAlarmAt) > falseAlarmMemory {
		b.falseAlarms = 0
	}
	if o.firstAttempts >= firstAttemptThreshold<<b.falseAlarms || min(o.firstAttempts, o.unavailable) >= Threshold {
		o.restrictsFirst = true
	}
	switch {
	case !o.openedAt.IsZero():
		if a.Probe {
			o.probes, o.failedAt = o.probes+1, now
		}
	case o.unavailable >= Threshold || o.failures >= Threshold<<b.falseAlarms:
		// The backlog may end with events unlike those that failed, so it counts as new.
		o.openedAt, o.failedAt, o.newEvent = now, now, o.restrictsFirst
	}
	if b.Restricts(false) || o.firstAttempts >= Threshold {
		b.recovery = recoveryResponses
	}
}
