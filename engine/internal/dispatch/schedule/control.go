package schedule

import (
	"net/http"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/breaker"
	"github.com/surehook/surehook/engine/internal/dispatch/limiter"
	"github.com/surehook/surehook/internal/core/storage"
)

const (
	// onTimeFor is how long after its arrival a steady event may exceed the limit.
	onTimeFor = time.Second
	// minOutage separates an outage from the exhaustion of a quota per second, which
	// also opens the breaker.
	minOutage = 1500 * time.Millisecond
	// servingFor is how long after a success a receiver counts as serving deliveries.
	servingFor = time.Minute
)

// control is what a lane has learned about its receiver.
type control struct {
	limiter   limiter.Limiter
	breaker   breaker.Breaker
	badEvents badEvents
	survivors survivors

	hadNewEvent bool // an event was published while this node ran
	wasUp       bool // the receiver has accepted or rejected an event
	failures    int  // consecutive failed attempts
	lastStatus  int  // of the last failure
	lastSuccess time.Time
	pausedUntil time.Time
	pauseReason WaitReason
}

// arrival is how a new event reached its lane.
type arrival struct {
	steadyUntil time.Time // zero if the event is part of a burst or a backlog
}

func (a arrival) onTime(now time.Time) bool { return now.Before(a.steadyUntil) }

// ticket is an attempt's registration with the limiter and the breaker.
type ticket struct {
	probe   breaker.Attempt
	request limiter.Request
	number  int // see survivors
	retry   bool
}

// arrive registers an event that has just been published.
func (c *control) arrive(now time.Time) arrival {
	c.hadNewEvent = true
	c.breaker.NewEvent()
	return c.meter(now)
}

// meter tells whether a new event is part of a steady stream.
func (c *control) meter(now time.Time) arrival {
	if !c.limiter.Arrived(now) {
		return arrival{}
	}
	return arrival{steadyUntil: now.Add(onTimeFor)}
}

// begin registers an attempt.
func (c *control) begin(now time.Time, d *storage.Delivery, class storage.Class, onTime bool) ticket {
	return ticket{number: c.survivors.start(), retry: d.Attempt > 0, probe: c.breaker.Start(class == storage.Retries), request: c.limiter.Start(now, onTime)}
}

// end registers the result of an attempt.
func (c *control) end(now time.Time, t ticket, f feedback) {
	c.survivors.end(t.number)
	switch f.load {
	case limiter.Succeeded:
		c.failures = 0
		c.lastSuccess = now
		c.badEvents.succeeded(t.retry)
	case limiter.Failed:
		f.load = c.failed(now, t, f)
	}
	c.wasUp = c.wasUp || f.health == breaker.Up
	if f.health == breaker.Up && t.probe.Probe && c.breaker.Restricts(true) {
		c.recovered(now)
	}
	if f.health == breaker.Up && c.breaker.Restricts(true) && now.Sub(c.breaker.OpenedAt()) > minOutage {
		c.limiter.RestartSlowStart()
	}
	if f.pause > 0 {
		c.limiter.Paused(now)
	}
	c.limiter.Done(now, t.request, f.load, f.status)
	c.breaker.Done(now, t.probe, f.health)
}

// failed returns what a failure means for the limiter.
func (c *control) failed(now time.Time, t ticket, f feedback) limiter.Outcome {
	if t.retry && c.badEvents.retryFailed(now, f.status, c.failures == 0) {
		c.limiter.Unthrottle()
	}
	if c.failures == 0 {
		c.survivors.beginRun()
	}
	c.failures++
	c.lastStatus = f.status
	switch {
	case f.fixedSchedule && c.down(now):
		// The receiver is down, not overloaded. A low limit would only break the schedule.
		c.limiter.Down(now)
		return limiter.Declined
	case c.badEvents.explain(now, f.status):
		return limiter.Ignored
	}
	return limiter.Failed
}

// recovered undoes the limiter's reaction to a run of failures that a probe has ended.
// No request survived it, so no lower concurrency would have helped.
func (c *control) recovered(now time.Time) {
	if c.breaker.OnlyServerErrors() {
		c.badEvents.suspect(now, c.lastStatus)
	}
	if !limiter.Refusal(c.lastStatus) || now.Sub(c.breaker.OpenedAt()) > minOutage {
		c.limiter.Recovered()
	}
}

// servesOthers reports whether an attempt was rejected for overload by a receiver
// that accepts other deliveries.
func (c *control) servesOthers(now time.Time, a *surehook.Attempt, retryAfter time.Duration) bool {
	switch {
	case !limiter.Refusal(a.HTTPStatus):
		return false
	case now.Sub(c.lastSuccess) < servingFor:
		return true
	}
	// Other nodes may be using a whole quota, and their successes are not known here.
	return c.limiter.Shared() && a.HTTPStatus == http.StatusTooManyRequests && retryAfter > 0
}

// down reports whether the receiver fails every request, rather than those over a limit.
func (c *control) down(now time.Time) bool {
	if c.survivors.remaining > 0 {
		return false
	}
	return c.failures > breaker.Threshold && now.Sub(c.lastSuccess) > minOutage
}

// standingBy reports whether the receiver is left to the endpoint's home node.
func (c *control) standingBy(now time.Time) bool { return now.Before(c.limiter.StandbyUntil()) }

// probesOnlyRetries reports whether the breaker is open for retries, but not for first attempts.
func (c *control) probesOnlyRetries() bool {
	return c.breaker.Restricts(true) && !c.breaker.Restricts(false)
}

// pause stops attempts until t at least.
func (c *control) pause(t time.Time, reason WaitReason) {
	if t.After(c.pausedUntil) {
		c.pausedUntil = t
		c.pauseReason = reason
	}
}

func (c *control) paused(now time.Time) bool { return now.Before(c.pausedUntil) }
