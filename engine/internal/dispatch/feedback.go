package dispatch

import (
	"net/http"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/breaker"
	"github.com/surehook/surehook/engine/internal/dispatch/limiter"
)

// maxPause bounds how long one response can pause an endpoint's other deliveries.
const maxPause = 10 * time.Second

// control is what a lane has learned about its receiver.
type control struct {
	limiter     limiter.Limiter
	breaker     breaker.Breaker
	failures    int // consecutive failed attempts
	pausedUntil time.Time
	pauseReason WaitReason
}

// feedback is what one attempt tells the lane. The zero value tells nothing.
type feedback struct {
	health breaker.Outcome
	load   limiter.Outcome
	pause  time.Duration
}

// classify maps the result of an attempt to the breaker's and the limiter's terms.
func (r *route) classify(a *surehook.Attempt) (breaker.Outcome, limiter.Outcome) {
	switch {
	case a.Code.Ours():
		return breaker.Unknown, limiter.Ignored
	case a.Status == surehook.AttemptSucceeded:
		return breaker.Up, limiter.Succeeded
	case a.Code == surehook.Timeout || a.HTTPStatus == http.StatusRequestTimeout:
		return breaker.Unavailable, limiter.TimedOut
	case a.HTTPStatus == http.StatusTooManyRequests:
		return breaker.Unavailable, limiter.RateLimited
	case a.HTTPStatus == http.StatusServiceUnavailable || r.profile.Throttles(a.HTTPStatus):
		return breaker.Unavailable, limiter.Overloaded
	case a.Code == surehook.Status5xx:
		return breaker.Failed, limiter.Failed
	case a.Code == surehook.Status4xx || a.Code == surehook.Status410 || a.Code == surehook.Redirect:
		return breaker.Up, limiter.Declined
	}
	return breaker.Unavailable, limiter.Failed
}

// feedback applies the endpoint's profile to the result of an attempt.
func (r *route) feedback(a *surehook.Attempt, retryAfter time.Duration) feedback {
	var f feedback
	f.health, f.load = r.classify(a)
	switch {
	case a.Code == surehook.OK: // even a throttling status, if the endpoint counts it as success
	case a.Code == surehook.Status410 && r.profile.Gone:
		f.pause = maxPause // nothing more is sent while the disabling is written
	case r.profile.Retry.HonourRetryAfter && r.profile.Throttles(a.HTTPStatus):
		f.pause = min(retryAfter, maxPause)
	}
	if r.profile.FixedSchedule {
		f.health = breaker.Unknown
	}
	return f
}

// finished passes the feedback of an attempt to the lane's policies.
func (l *lane) finished(t *turn, f feedback) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now, c := l.d.now(), t.control
	if f.load != limiter.Ignored {
		l.account.responded(now, now.Sub(t.started), f.load == limiter.TimedOut)
		l.prefetch.done(f.load == limiter.Succeeded)
	}
	switch {
	case f.load == limiter.Succeeded:
		c.failures = 0
	case f.load == limiter.Ignored:
	case t.route.profile.FixedSchedule && c.failures >= breaker.Threshold:
		// The receiver is down, not overloaded. A low limit would only break the schedule.
		c.limiter.Unthrottle()
		f.load = limiter.Declined
	case f.load == limiter.Failed && t.Attempt > 0 && l.first.running > 0:
		f.load = limiter.Ignored // the event is the likely cause, and first attempts measure the load
	default:
		c.failures++
	}
	if t.probe.Probe && f.health == breaker.Up {
		c.limiter.Recovered()
	}
	c.limiter.Done(now, t.request, f.load)
	c.breaker.Done(now, t.probe, f.health)
	if f.pause > 0 && c == l.control {
		l.pause(now.Add(f.pause), WaitRetryAfter)
	}
}
