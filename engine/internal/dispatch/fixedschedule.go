package dispatch

import (
	"time"

	"github.com/surehook/surehook/engine/internal/dispatch/breaker"
)

// The rules for profiles whose retry schedule is a contract (profile.FixedSchedule).
// Their breaker never opens, and the limiter controls the load through first attempts.
// A retry still waits for the endpoint's cap and rate, and for its tenant's fair share.

const (
	// scheduleGrace is how long a due retry waits for the limiter. A busy receiver usually
	// frees a request in that time, and would reject a retry that is sent beyond its limit.
	scheduleGrace = 250 * time.Millisecond
	// scheduleMissed is the delay from which a retry is part of a backlog, such as after a
	// restart or a pause. Sending a backlog at once would not restore its schedule.
	scheduleMissed = time.Minute
)

// hasScheduledRetry reports whether the next queued retry has a fixed schedule to keep.
func (l *lane) hasScheduledRetry() bool {
	if !l.route.profile.FixedSchedule || len(l.retries.items) == 0 {
		return false
	}
	next := &l.retries.items[0]
	startsReplay := next.Attempt < next.FirstAttempt
	return !startsReplay && l.d.now().Sub(next.Due) < scheduleMissed
}

// overridesLimiter reports whether the next row of a backlog is a scheduled retry whose
// grace has ended. If the grace is still running, it sets the timer for its end.
func (l *lane) overridesLimiter(now time.Time, b *backlog) bool {
	if !b.retry() || !l.hasScheduledRetry() {
		return false
	}
	end := b.items[0].Due.Add(scheduleGrace)
	if now.Before(end) {
		l.wake(end)
		return false
	}
	return true
}

// hasScheduleAllowance reports whether a fixed schedule lets an attempt start although
// the requests in flight have reached the limit.
func (l *lane) hasScheduleAllowance(now time.Time, b *backlog) bool {
	switch {
	case !l.route.profile.FixedSchedule:
		return false
	case l.running() >= l.limiter.Maximum():
		return false
	case b.retry():
		return l.overridesLimiter(now, b)
	}
	// Retries that hang would otherwise keep new events from a receiver for their whole schedule.
	return l.down(now) && b.running < l.limiter.Limit()
}

// awaitsPacing reports whether the limiter's pacing delays a backlog under a fixed
// schedule, and sets the timer if so. Under other schedules, pacing pauses the whole lane.
func (l *lane) awaitsPacing(now time.Time, b *backlog) bool {
	if !l.route.profile.FixedSchedule {
		return false
	}
	next := l.limiter.NotBefore()
	if !next.After(now) || l.overridesLimiter(now, b) {
		return false
	}
	l.wake(next)
	return true
}

// survivors counts the requests that were in flight when a run of failures began, and
// still are. A receiver with few workers rejects hundreds of requests while it serves them.
type survivors struct {
	started, inFlight int
	lastBeforeRun     int // the number of the last request that started before the run
	remaining         int
}

// start registers a request, and returns its number.
func (s *survivors) start() int {
	s.started++
	s.inFlight++
	return s.started
}

func (s *survivors) end(number int) {
	s.inFlight--
	if number <= s.lastBeforeRun {
		s.remaining--
	}
}

func (s *survivors) beginRun() {
	s.lastBeforeRun = s.started
	s.remaining = s.inFlight
}

// down reports whether the receiver fails every request, rather than those over a limit.
func (c *control) down(now time.Time) bool {
	if c.survivors.remaining > 0 {
		return false
	}
	return c.failures > breaker.Threshold && now.Sub(c.lastSuccess) > minOutage
}
