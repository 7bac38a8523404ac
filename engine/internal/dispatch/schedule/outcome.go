package schedule

import (
	"net/http"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/breaker"
	"github.com/surehook/surehook/engine/internal/dispatch/limiter"
	"github.com/surehook/surehook/internal/core/endpoint/retry"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/profile"
)

// maxPause bounds how long one response can pause an endpoint's other deliveries.
const maxPause = 10 * time.Second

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

// jitter supplies random numbers in [0, 1) for retry delays.
type jitter interface{ Random() float64 }

// fixedJitter gives several deliveries the same delay.
type fixedJitter float64

func (j fixedJitter) Random() float64 { return float64(j) }

// verdict is the part of a request's result that only the retry decision needs.
type verdict struct {
	retryAfter time.Duration
	overloaded bool // see retrySoon
	jitter     jitter
}

// Unsent returns the outcome of an attempt that made no request. random is in [0, 1).
func (p *Policy) Unsent(d storage.Delivery, a *surehook.Attempt, random float64) storage.Outcome {
	return p.outcome(d, a, verdict{jitter: fixedJitter(random)})
}

// outcome decides what an attempt means for its delivery, and sets the attempt's status.
func (p *Policy) outcome(d storage.Delivery, a *surehook.Attempt, v verdict) storage.Outcome {
	o := storage.Outcome{Delivery: d, Attempt: a, Version: p.Version, Decision: surehook.DecisionFail}
	switch class := p.class(a); {
	case class == profile.Succeeded:
		o.Decision = surehook.DecisionComplete
	case d.Last: // a resend of a delivery that had no retry waiting
	default:
		if class == profile.Retry {
			p.retryOnSchedule(&o, v)
		}
		if v.overloaded {
			p.retrySoon(&o, v)
		}
	}
	a.Status = statusOf(o.Decision)
	return o
}

// failure describes a failed attempt's delivery to the breaker.
func (p *Policy) failure(o *storage.Outcome) breaker.Failure {
	number := o.Attempt.Number - o.Delivery.FirstAttempt + 1
	f := breaker.Failure{Event: o.Delivery.EventKey, Repeated: number > 1}
	if o.Decision == surehook.DecisionRetry {
		f.AttemptsLeft = retry.Attempts(p.retry) - number
		f.Wait = o.Wait
	}
	return f
}

// Succeeded reports whether an attempt completes its delivery.
func (p *Policy) Succeeded(a *surehook.Attempt) bool { return p.class(a) == profile.Succeeded }

func (p *Policy) class(a *surehook.Attempt) profile.Decision {
	if p.extraSuccess(a) {
		return profile.Succeeded
	}
	return profile.Classify(p.profile, a.Code, a.HTTPStatus)
}

func (p *Policy) retryOnSchedule(o *storage.Outcome, v verdict) {
	number := o.Attempt.Number - o.Delivery.FirstAttempt + 1
	if wait, again := retry.Next(p.retry, number, v.retryAfter, v.jitter.Random()); again {
		o.Decision = surehook.DecisionRetry
		o.Wait = wait
	}
}

// allowsOverloadRetries reports whether a delivery may have attempts outside its retry
// schedule.
func (p *Policy) allowsOverloadRetries() bool {
	ownSchedule := len(p.Limits.Waits) > 0 || p.Limits.Attempts > 0
	return p.profile.OverloadRetries && !ownSchedule
}

// retrySoon replaces the next step of the retry schedule with an extra attempt, if
// the delivery has one left.
func (p *Policy) retrySoon(o *storage.Outcome, v verdict) {
	wait, again := retry.Next(overloadPolicy, o.Attempt.Number, v.retryAfter, v.jitter.Random())
	if !again {
		return
	}
	if o.Attempt.HTTPStatus == http.StatusTooManyRequests && v.retryAfter == 0 {
		// The receiver has asked for fewer requests, so it must not get this one sooner.
		firstDelay, _ := retry.Next(p.retry, 1, 0, v.jitter.Random())
		wait = max(wait, firstDelay)
	}
	o.Decision = surehook.DecisionRetry
	o.Wait = wait
	o.Extra = true
}

func statusOf(d surehook.Decision) surehook.AttemptStatus {
	switch d {
	case surehook.DecisionComplete:
		return surehook.AttemptSucceeded
	case surehook.DecisionRetry:
		return surehook.AttemptFailed
	}
	return surehook.AttemptDead
}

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
func (p *Policy) classify(a *surehook.Attempt) (breaker.Outcome, limiter.Outcome) {
	switch {
	case a.Code.Ours():
		return breaker.Unknown, limiter.Ignored
	case a.Status == surehook.AttemptSucceeded:
		return breaker.Up, limiter.Succeeded
	case timedOut(a) || limiter.Refusal(a.HTTPStatus) || p.profile.Throttles(a.HTTPStatus):
		return breaker.Unavailable, limiter.Failed
	case a.Code == surehook.Status5xx:
		return breaker.Failed, limiter.Failed
	case a.Code == surehook.Status4xx || a.Code == surehook.Status410 || a.Code == surehook.Redirect:
		return breaker.Up, limiter.Declined
	}
	return breaker.Unavailable, limiter.Failed
}

// feedback applies the endpoint's profile to the result of an attempt.
func (p *Policy) feedback(a *surehook.Attempt, retryAfter time.Duration) feedback {
	f := feedback{status: a.HTTPStatus, timedOut: timedOut(a)}
	f.health, f.load = p.classify(a)
	switch {
	case a.Code == surehook.OK: // even a throttling status, if the endpoint counts it as success
	case a.Code == surehook.Status410 && p.profile.Gone:
		f.pause = maxPause // send nothing more until the endpoint is recorded as disabled
	case p.profile.Retry.HonourRetryAfter && p.profile.Throttles(a.HTTPStatus):
		f.pause = min(retryAfter, maxPause)
	}
	if p.profile.FixedSchedule {
		f.health = breaker.Unknown
		f.fixedSchedule = true
	}
	return f
}
