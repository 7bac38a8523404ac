package breaker

import "time"

// A serial breaker guards an endpoint whose retry schedule is shorter than a likely outage.
// Ordinary probes would use up the attempts of many events. While a serial breaker is open, its
// probes are instead the retries of one event, the canary, on that event's own delays.
//
// When the canary's last attempt is due, another event takes over if one is waiting: the newest
// first attempt, or else the oldest retry. The former canary keeps its last attempt. A retry that
// takes over may be making its last attempt too, so none does within a schedule of a dead letter.

const (
	// A failed retry opens the breaker only if the receiver has not been up for this fraction of
	// the schedule. Events that fail among successes thus keep their delays.
	quietFraction = 8

	// Early probes are first attempts that pass the canary, and end a run of bad events quickly.
	// These numbers test the end of the backlog. One more probe in each outage tests a later event.
	backlogProbes            = 1
	backlogProbesAfterErrors = Threshold // if the events may have caused every failure

	// A canary that cannot be claimed is given up after maxMisses tries. Its outcome may not be
	// recorded yet, or the store's clock may be behind.
	maxMisses = 20
	missPause = 100 * time.Millisecond
)

// canary is the state of a serial breaker's probes during one outage.
type canary struct {
	event  int64     // 0 if the next probe may be any event
	due    time.Time // of the next probe
	misses int

	earlyProbes  int
	deadLetterAt time.Time
}

// Failure is a failed attempt, and the state of its delivery.
type Failure struct {
	Event        int64
	Repeated     bool          // the attempt was not the first of its schedule
	AttemptsLeft int           // 0 if it has become a dead letter
	Wait         time.Duration // until its next attempt
}

// SetSchedule makes the breaker serial, for a retry schedule whose delays add up to total.
// Zero selects ordinary probes.
func (b *Breaker) SetSchedule(total time.Duration) { b.schedule = total }

func (b *Breaker) serial() bool { return b.schedule > 0 }

// Canary returns the event that the next probe among the retries must be, or 0 if any will do.
func (b *Breaker) Canary() int64 {
	if !b.serial() {
		return 0
	}
	return b.outage.canary.event
}

// ProbesFirstAttempts reports whether a probe should be a first attempt if there is a choice.
func (b *Breaker) ProbesFirstAttempts() bool { return b.serial() && b.Restricts(false) }

// Follow passes what became of a delivery, after Done has registered its attempt as a failure.
func (b *Breaker) Follow(now time.Time, f Failure) {
	if !b.serial() {
		return
	}
	o := &b.outage
	if f.AttemptsLeft == 0 {
		o.canary.deadLetterAt = now
	}
	if o.openedAt.IsZero() {
		if !f.Repeated || b.recentlyUp(now) {
			return
		}
		b.open(now) // a few events could use up their attempts before Threshold failures
	}
	if o.canary.event != 0 && o.canary.event != f.Event {
		return
	}
	o.canary.event = f.Event
	o.canary.due = now.Add(f.Wait)
	o.canary.misses = 0
	if f.AttemptsLeft <= 1 {
		o.canary.event = 0
	}
}

// Rescheduled corrects the time of the canary's next attempt to the one that the store has
// recorded. It ignores other events.
func (b *Breaker) Rescheduled(event int64, due time.Time) {
	if event != 0 && event == b.Canary() {
		b.outage.canary.due = due
	}
}

// CanaryMissed notes that the store did not return the canary, which may have expired or
// gone to another node.
func (b *Breaker) CanaryMissed(now time.Time) {
	c := &b.outage.canary
	c.due = now.Add(missPause)
	c.misses++
	if c.misses >= maxMisses {
		c.event = 0
	}
}

// recentlyUp reports whether a serial breaker must still blame the events for their failures.
func (b *Breaker) recentlyUp(now time.Time) bool {
	if !b.serial() || b.outage.restrictsFirst {
		return false
	}
	return now.Sub(b.upAt) < min(b.schedule/quietFraction, MaxProbeDelay)
}

// mayPassCanary reports whether the next first attempt is an early probe.
func (b *Breaker) mayPassCanary() bool {
	left := b.backlogProbesLeft()
	return left > 0 || (left == 0 && b.outage.newEvent)
}

func (b *Breaker) backlogProbesLeft() int {
	if b.OnlyServerErrors() {
		return backlogProbesAfterErrors - b.outage.canary.earlyProbes
	}
	return backlogProbes - b.outage.canary.earlyProbes
}

// nextSerialProbe is NextProbe for a serial breaker. While there is a canary, the result for
// first attempts is the earliest time at which it can be replaced.
func (b *Breaker) nextSerialProbe(retry bool) time.Time {
	c := &b.outage.canary
	switch {
	case retry && c.event == 0:
		return latest(c.due, c.deadLetterAt.Add(b.schedule))
	case !b.early(retry):
		return c.due
	case c.event == 0: // if a retry could take over sooner, it would use up its attempts
		return earliest(c.due, b.nextEarlyProbe())
	}
	return b.nextEarlyProbe()
}

// nextEarlyProbe returns when a first attempt may pass the canary.
func (b *Breaker) nextEarlyProbe() time.Time {
	if b.backlogProbesLeft() > 0 {
		return b.outage.failedAt.Add(minProbeDelay)
	}
	return b.outage.openedAt.Add(falseAlarmWithin) // a sooner event may still be part of the run
}

// allowSerial is Allow for a serial breaker that restricts the attempt.
func (b *Breaker) allowSerial(now time.Time, retry bool) (bool, time.Time) {
	if b.probing || b.probingEarly {
		return false, time.Time{}
	}
	next := b.nextSerialProbe(retry)
	if now.Before(next) {
		return false, next
	}
	return retry || b.early(retry) || b.Canary() == 0, time.Time{}
}

func earliest(a, b time.Time) time.Time {
	if a.Before(b) {
		return a
	}
	return b
}

func latest(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
