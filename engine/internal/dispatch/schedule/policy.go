package schedule

import (
	"cmp"
	"reflect"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/limiter"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/endpoint/retry"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/profile"
)

const (
	initialConcurrency     = 32   // of an adaptive endpoint, over all nodes
	nominalConcurrency     = 8    // reported for such an endpoint; programs may copy it into a cap
	minInitialConcurrency  = 4    // per node
	maxAdaptiveConcurrency = 1024 // per node

	// LeaseMargin is the time by which a lease must outlast the timeout of a request.
	LeaseMargin = 5 * time.Second
)

// Defaults are the node's settings that apply to every endpoint.
type Defaults struct {
	Concurrency int           // the cap of endpoints without one; zero makes them adaptive
	Announces   bool          // the store can tell other nodes about due deliveries
	LeaseLength time.Duration // zero if leases do not expire
}

// Policy is the part of an endpoint's configuration that scheduling needs. It is immutable.
type Policy struct {
	*surehook.Endpoint
	Timeout time.Duration // of a request

	defaults    Defaults
	profile     profile.Profile
	retry       surehook.RetryPolicy
	live        bool // its deliveries are sent or held, rather than ended
	paused      bool // by a person, or for a background replay
	concurrency int  // the highest limit
	adaptive    bool // no cap is configured

	serialSchedule time.Duration // the sum of the retry delays, if the profile has SerialRetries
}

// NewPolicy returns the policy of an endpoint that has this profile.
func NewPolicy(e *surehook.Endpoint, p profile.Profile, defaults Defaults) *Policy {
	state := endpointstate.Of(e)
	policy := &Policy{
		Endpoint:    e,
		Timeout:     cmp.Or(e.Limits.Timeout, p.Timeout),
		defaults:    defaults,
		profile:     p,
		retry:       p.Retry.With(e.Limits),
		live:        state.Keeps,
		paused:      state.Has(endpointstate.Paused | endpointstate.Recovering),
		concurrency: cmp.Or(e.Limits.Concurrency, defaults.Concurrency),
	}
	if policy.concurrency == 0 {
		policy.adaptive = true
		policy.concurrency = maxAdaptiveConcurrency
	}
	if p.SerialRetries {
		for k := 1; k < retry.Attempts(policy.retry); k++ {
			policy.serialSchedule += retry.Table(policy.retry, k)
		}
	}
	if defaults.LeaseLength > 0 {
		// A lease is renewed when a quarter of it has passed, and must cover a request even then.
		policy.Timeout = min(policy.Timeout, defaults.LeaseLength*3/4-LeaseMargin)
	}
	return policy
}

// EffectiveLimits returns an endpoint's own limits, completed from its profile.
func EffectiveLimits(l surehook.Limits, p profile.Profile) surehook.Limits {
	policy := p.Retry.With(l)
	l.Attempts = retry.Attempts(policy)
	l.Waits = policy.Waits
	if len(l.Waits) == 0 {
		for k := 1; k < l.Attempts; k++ {
			l.Waits = append(l.Waits, retry.Table(policy, k))
		}
	}
	l.Timeout = cmp.Or(l.Timeout, p.Timeout)
	l.Concurrency = cmp.Or(l.Concurrency, nominalConcurrency)
	return l
}

// Resumes reports whether a change of an endpoint lets waiting deliveries start.
func Resumes(old, e *surehook.Endpoint) bool {
	if !endpointstate.Of(e).Sends() {
		return false
	}
	return !endpointstate.Of(old).Sends() || (old.Ordered && !e.Ordered)
}

// sameReceiver reports whether the responses under an old policy say anything about this one.
func (p *Policy) sameReceiver(old *Policy) bool {
	switch {
	case p.live && !old.live: // an endpoint that is enabled again gets a new chance
		return false
	case old.URL != p.URL, old.Method != p.Method, old.RequestTransform != p.RequestTransform, old.Profile != p.Profile:
		return false
	}
	return reflect.DeepEqual(old.Credentials, p.Credentials) && slices.Equal(retry.SuccessStatuses(old.Endpoint), retry.SuccessStatuses(p.Endpoint))
}

// FixedSchedule reports whether the retry schedule is a contract, so that every failure uses an attempt.
func (p *Policy) FixedSchedule() bool { return p.profile.FixedSchedule }

// extraSuccess reports whether an attempt succeeded only because the endpoint accepts its status.
func (p *Policy) extraSuccess(a *surehook.Attempt) bool {
	return a.Code == surehook.OK && a.HTTPStatus >= 300 && slices.Contains(retry.SuccessStatuses(p.Endpoint), a.HTTPStatus)
}

// limiterConfig returns the limits of a node whose part of the cap is maximum.
func (p *Policy) limiterConfig(maximum, nodes int, secondary bool) limiter.Config {
	c := limiter.Config{Initial: maximum, Maximum: maximum, Nodes: nodes, Timeout: p.Timeout, Adaptive: p.adaptive,
		SlowRestart: p.profile.SerialRetries}
	if p.adaptive {
		c.Initial = max(initialConcurrency/nodes, minInitialConcurrency)
		c.Secondary = secondary && p.Limits.Rate == 0 // a node has only its part of a rate limit
		// A fixed schedule's retries do not wait for the limiter, so an overload would use up the attempts.
		// Serial retries and those of an MCP subscriber last only minutes, and the latter cannot set a cap.
		fragile := p.profile.FixedSchedule || p.profile.SerialRetries || p.profile.SubscriptionHeader != ""
		c.SlowStart = fragile && p.Limits.InitialConcurrency == 0
	}
	if initial := p.Limits.InitialConcurrency; initial > 0 && (p.adaptive || initial < p.concurrency) {
		c.Initial = min(max(initial/nodes, 1), maximum)
	}
	return c
}

// Outlived returns why a delivery must not be sent any more, or surehook.OK. The
// profile's maximum age does not apply to a replay.
func (p *Policy) Outlived(d *storage.Delivery, ev *surehook.Event, now time.Time) (code surehook.Code, reason string) {
	if s := p.Sentinel; s != nil && s.Until.Kind == surehook.UntilAt && !now.Before(s.Until.At) {
		return surehook.ExpiredSentinel, "the sentinel expired"
	}
	if maxAge := p.profile.MaxAge; maxAge > 0 && d.FirstAttempt == 1 && now.Sub(ev.Start()) > maxAge {
		return surehook.EventUnavailable, retry.ExpiryReason(maxAge)
	}
	return surehook.OK, ""
}

// HoldWindow returns how long deliveries may be held, given the endpoint's replay window.
func (p *Policy) HoldWindow(w storage.Window) storage.Window {
	if maxAge := p.profile.MaxAge; maxAge > 0 {
		w.Most = min(cmp.Or(w.Most, maxAge), maxAge)
	}
	return w
}

// HealthRule returns when failures disable the endpoint, without the function that builds the event.
func (p *Policy) HealthRule() storage.HealthRule {
	return storage.HealthRule{After: p.profile.Disable.After, Over: p.profile.Disable.Over, Gone: p.profile.Gone}
}

// Ending says how the deliveries of a disabled or deleted endpoint end.
type Ending struct {
	Code        surehook.Code
	DueOnly     bool // the others continue if the endpoint is enabled in time
	DeadLetters bool
}

func (p *Policy) ending() *Ending {
	e := &Ending{Code: surehook.EndpointDisabled, DueOnly: !p.Deleted, DeadLetters: true}
	switch {
	case p.Deleted && p.Watches():
		e.Code = surehook.RemovedSentinel
	case p.DisabledReason == surehook.ReasonExpired:
		e.Code = surehook.ExpiredSentinel
	case p.Deleted:
		e.DeadLetters = false
	}
	return e
}
