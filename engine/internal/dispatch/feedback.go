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

// feedback is what one attempt tells the lane. The zero value tells nothing.
type feedback struct {
	health breaker.Outcome
	load   limiter.Outcome
	pause  time.Duration

	status        int
	timedOut      bool
	fixedSchedule bool
}

func timedOut(a *surehook.Attempt) bool {
	return a.Code == surehook.Timeout || a.HTTPStatus == http.StatusRequestTimeout
}

// classify maps the result of an attempt to the breaker's and the limiter's terms.
func (r *route) classify(a *surehook.Attempt) (breaker.Outcome, limiter.Outcome) {
	switch {
	case a.Code.Ours():
		return breaker.Unknown, limiter.Ignored
	case a.Status == surehook.AttemptSucceeded:
		return breaker.Up, limiter.Succeeded
	case timedOut(a) || limiter.Refusal(a.HTTPStatus) || r.profile.Throttles(a.HTTPStatus):
		return breaker.Unavailable, limiter.Failed
	case a.Code == surehook.Status5xx:
		return breaker.Failed, limiter.Failed
	case a.Code == surehook.Status4xx || a.Code == surehook.Status410 || a.Code == surehook.Redirect:
		return breaker.Up, limiter.Declined
	}
	return breaker.Unavailable, limiter.Failed
}

// feedback applies the endpoint's profile to the result of an attempt.
func (r *route) feedback(a *surehook.Attempt, retryAfter time.Duration) feedback {
	f := feedback{status: a.HTTPStatus, timedOut: timedOut(a)}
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
		f.fixedSchedule = true
	}
	return f
}

// finished passes the feedback of an attempt to the lane's policies.
func (l *lane) finished(t *turn, f feedback) {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.d.now()
	if f.load != limiter.Ignored {
		l.account.responded(now, now.Sub(t.started), f.timedOut)
		l.prefetch.done(f.load == limiter.Succeeded)
	}
	if t.ticket.probe.Probe && f.health == breaker.Up {
		l.d.probes.charge(now, -l.d.probeCost())
	}
	t.control.end(now, t.ticket, f)
	if f.pause > 0 && t.control == l.control {
		l.pause(now.Add(f.pause), WaitRetryAfter)
	}
}
