package dispatch

import (
	"net/http"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/limiter"
	"github.com/surehook/surehook/internal/core/retry"
)

// servingFor is how long after a success a receiver counts as serving deliveries.
const servingFor = time.Minute

// overloadPolicy spaces the extra attempts. It counts all attempts of a delivery,
// so the extra ones are bounded without a counter of their own.
var overloadPolicy = surehook.RetryPolicy{
	Base:             time.Second,
	Factor:           1.4,
	Max:              time.Minute,
	Attempts:         13,
	JitterHigh:       0.2,
	HonourRetryAfter: true,
}

// allowsOverloadRetries reports whether a route may have attempts outside its retry
// schedule. A custom store would count them, and so shorten the schedule.
func (d *Dispatcher) allowsOverloadRetries(r *route) bool {
	if !d.opt.ExtraAttempts {
		return false
	}
	ownSchedule := len(r.Limits.Waits) > 0 || r.Limits.Attempts > 0
	return r.profile.OverloadRetries && !ownSchedule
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

func (l *lane) serving(t *turn, a *surehook.Attempt, retryAfter time.Duration) bool {
	if !limiter.Refusal(a.HTTPStatus) {
		return false // spares the usual attempt the lock
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return t.control.servesOthers(l.d.now(), a, retryAfter)
}

// retrySoon replaces the next step of the retry schedule with an extra attempt, if
// the delivery has one left.
func (r *route) retrySoon(o *surehook.Outcome, v verdict) {
	if o.Decision == surehook.Finish || o.Delivery.Last {
		return
	}
	wait, again := retry.Next(overloadPolicy, o.Attempt.Number, v.retryAfter, v.random())
	if !again {
		return
	}
	if o.Attempt.HTTPStatus == http.StatusTooManyRequests && v.retryAfter == 0 {
		// The receiver has asked for fewer requests, so it must not get this one sooner.
		firstDelay, _ := retry.Next(r.retry, 1, 0, v.random())
		wait = max(wait, firstDelay)
	}
	o.Decision = surehook.Again
	o.Wait = wait
	o.Extra = true
}
