package storage

import (
	"time"

	"github.com/surehook/surehook"
)

// HealthRule says when an endpoint's failures disable it.
type HealthRule struct {
	After int           // consecutive failures; 0 is any number
	Over  time.Duration // the shortest period of failures; if both are 0, failures never disable
	Gone  bool          // a 410 response disables at once
	// Disabled returns the operational event that the disabling transaction stores.
	// trigger is the attempt that caused it.
	Disabled func(e *surehook.Endpoint, reason string, trigger *surehook.Attempt) *surehook.Event
}

// HealthTally collects the effect of a batch of attempts on one endpoint's health.
type HealthTally struct {
	failures    []*Outcome
	lastSuccess time.Time // when the last success of the batch finished
	start, end  time.Time // of all attempts of the batch
}

// maxReordering is how much later than a batch an earlier batch's attempts can have
// finished. A health timestamp that is further ahead comes from a wrong clock.
const maxReordering = 30 * time.Second

// Add counts an outcome whose attempt was stored for the first time.
func (t *HealthTally) Add(o *Outcome) {
	done := finished(o.Attempt)
	if t.start.IsZero() || o.Attempt.CreatedAt.Before(t.start) {
		t.start = o.Attempt.CreatedAt
	}
	if done.After(t.end) {
		t.end = done
	}
	if o.Attempt.Status == surehook.AttemptSucceeded {
		if done.After(t.lastSuccess) {
			t.lastSuccess = done
		}
		return
	}
	if !o.SameRequest {
		t.failures = append(t.failures, o)
	}
}

func finished(a *surehook.Attempt) time.Time { return a.CreatedAt.Add(a.Duration) }

// Settle returns an endpoint's health after the batch, whether it changed, and the reason for
// disabling the endpoint, if any, with the attempt that caused it. version and rule are the current ones.
// A failure does not count if it finished before the last success, used an earlier version of
// the endpoint, or made no request. Timestamps in h that are well after the batch are moved back.
func (t *HealthTally) Settle(h surehook.Health, version int64, rule HealthRule) (next surehook.Health, changed bool, reason string, trigger *surehook.Attempt) {
	h, changed = t.clamp(h)
	next = h
	if !t.lastSuccess.IsZero() {
		// A success at a healthy endpoint needs no write: the attempts show when the last one was.
		if h.ConsecutiveFailures > 0 || h.LastSuccessAt.IsZero() {
			next.ConsecutiveFailures, next.FirstFailureAt, changed = 0, time.Time{}, true
		}
		if h.LastFailureAt.After(h.LastSuccessAt) { // enabling resets only the count
			changed = true
		}
		if h.ExpressionFailures > 0 {
			next.ExpressionFailures = 0
			changed = true
		}
		if t.lastSuccess.After(h.LastSuccessAt) {
			next.LastSuccessAt = t.lastSuccess
		}
	}
	for _, o := range t.failures {
		a := o.Attempt
		if o.Version != version || finished(a).Before(next.LastSuccessAt) {
			continue
		}
		if a.Code == surehook.FilterFailed || a.Code == surehook.TransformFailed {
			next.ExpressionFailures++
			changed = true
		}
		if a.Code.Ours() {
			continue
		}
		next.ConsecutiveFailures++
		changed = true
		if next.FirstFailureAt.IsZero() || a.CreatedAt.Before(next.FirstFailureAt) {
			next.FirstFailureAt = a.CreatedAt
		}
		if done := finished(a); done.After(next.LastFailureAt) {
			next.LastFailureAt = done
		}
		// An earlier batch may hold a failure that finished after all of these.
		if trigger == nil || finished(a).After(finished(trigger)) {
			trigger = a
		}
		if a.Code == surehook.Status410 && rule.Gone {
			reason, trigger = surehook.ReasonGone, a
			break
		}
	}
	if reason == "" && trigger != nil && rule.broken(next) {
		reason = surehook.ReasonFailing
	}
	return next, changed, reason, trigger
}

// clamp corrects the timestamps that were stored while a clock was ahead.
func (t *HealthTally) clamp(h surehook.Health) (_ surehook.Health, changed bool) {
	if t.end.IsZero() {
		return h, false
	}
	for _, stored := range []*time.Time{&h.FirstFailureAt, &h.LastFailureAt, &h.LastSuccessAt} {
		if stored.Sub(t.end) > maxReordering {
			*stored = t.start
			changed = true
		}
	}
	return h, changed
}

func (r HealthRule) broken(h surehook.Health) bool {
	if r.After == 0 && r.Over == 0 {
		return false
	}
	return h.ConsecutiveFailures >= max(r.After, 1) && h.LastFailureAt.Sub(h.FirstFailureAt) >= r.Over
}
