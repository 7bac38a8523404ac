package dispatch

import (
	"math"
	"net/http"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/limiter"
)

// maxFailedTrials bounds the extra requests to a receiver that accepts nothing. More than
// one is allowed, because a trial can pick the event that causes the failure.
const maxFailedTrials = 3

// splitSize returns the size of the batches that replace a request, or 0 if the response
// calls for no split. A request with several events never makes a dead letter, unless
// the failure is about the endpoint.
func (r *route) splitSize(outcomes []surehook.Outcome) int {
	a := outcomes[0].Attempt
	switch {
	case len(outcomes) == 1:
		return 0
	case r.extraSuccess(a.HTTPStatus): // a status such as 409 may be about one of the events
		return half(outcomes)
	case a.Code == surehook.OK:
		return 0
	}
	switch a.HTTPStatus {
	case http.StatusBadRequest, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity:
		return half(outcomes)
	}
	if a.Code == surehook.Status410 || r.broken != surehook.OK {
		return 0
	}
	if decided(outcomes, surehook.Bury) {
		return 1
	}
	return 0
}

func half(outcomes []surehook.Outcome) int { return (len(outcomes) + 1) / 2 }

// split makes the rows of the body unsent again, for batches of at most this size.
func (b *batchTurn) split(size int) {
	for i, r := range b.runs {
		for k := range r.sent {
			r.sent[k].splitTo = size
		}
		b.runs[i] = run{rest: slices.Concat(r.sent, r.rest)}
	}
}

// shrink splits a batch whose outcomes should not be recorded, and reports whether it did.
func (l *lane) shrink(b *batchTurn, outcomes []surehook.Outcome, v verdict) bool {
	if size := b.route.splitSize(outcomes); size > 0 {
		b.split(size)
		return true
	}
	if !failedAgain(outcomes) || v.retryAfter > 0 {
		return false
	}
	isPart := b.splitTo > 0 // so the receiver has just shown that it is up
	if isPart && limiter.Refusal(outcomes[0].Attempt.HTTPStatus) {
		return false // still more requests would add to the overload
	}
	if !l.mayShrink() {
		return false
	}
	if isPart {
		b.split(half(outcomes))
	} else {
		b.startTrial(outcomes, v)
	}
	return true
}

// failedAgain reports whether a request with several events has failed, and was a retry.
func failedAgain(outcomes []surehook.Outcome) bool {
	code := outcomes[0].Attempt.Code
	if len(outcomes) == 1 || code.Ours() {
		return false
	}
	return slices.ContainsFunc(outcomes, func(o surehook.Outcome) bool {
		return o.Decision == surehook.Again && o.Delivery.Attempt > 0
	})
}

// mayShrink reports whether the receiver could be up, so that smaller batches could succeed.
func (l *lane) mayShrink() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return !l.breaker.Restricts(true) && l.failedTrials.since(l.lastSuccess) < maxFailedTrials
}

// trial sends one event of a failed batch alone, to tell a bad event from a receiver that
// is down. If it succeeds, the rest of the batch is halved. Otherwise the batch's outcomes
// are recorded, and its events are retried together.
type trial struct {
	runs     []run                      // of the batch, with the event to send first
	outcomes map[int64]surehook.Outcome // by delivery ID
	random   func() float64             // the jitter of those outcomes
}

// startTrial replaces the runs with one queue entry, so that recalls, memory limits and
// releases cover the rows that wait for the trial's result.
func (b *batchTurn) startTrial(outcomes []surehook.Outcome, v verdict) {
	t := &trial{outcomes: make(map[int64]surehook.Outcome, len(outcomes)), random: v.random}
	for _, o := range outcomes {
		o.SameRequest = true // the endpoint's health counts the trial
		t.outcomes[o.Delivery.ID] = o
	}
	chosen := b.trialRun(outcomes[0].Delivery.Attempt)
	b.split(half(outcomes))
	t.runs = slices.Concat(b.runs[chosen:], b.runs[:chosen])
	var rows []item
	for _, r := range t.runs {
		rows = append(rows, r.rest...)
	}
	rows[0].splitTo = 1
	rows[0].trial = t
	b.runs = []run{{rest: rows}}
}

// trialRun returns the index of the run that supplies a trial's event. Steps of the golden
// ratio put the choices of successive attempts far apart, whatever the size of the batch.
func (b *batchTurn) trialRun(attempt int) int {
	var inBody []int
	for i, r := range b.runs {
		if len(r.sent) > 0 {
			inBody = append(inBody, i)
		}
	}
	_, position := math.Modf(float64(attempt) * math.Phi)
	return inBody[int(position*float64(len(inBody)))]
}

// failTrial records the outcomes that waited for a trial.
func (l *lane) failTrial(b *batchTurn) {
	l.mu.Lock()
	l.failedTrials = failedTrials{after: l.lastSuccess, count: l.failedTrials.since(l.lastSuccess) + 1}
	l.mu.Unlock()
	for i := range b.runs {
		r := &b.runs[i]
		for len(r.rest) > 0 {
			o, waited := b.trial.outcomes[r.rest[0].ID]
			if !waited {
				break
			}
			l.settleRow(&r.rest[0], l.report(b.route, &r.rest[0], o))
			r.rest = r.rest[1:]
		}
		l.free(r.rest)
		r.rest = nil
	}
}

// failedTrials counts the trials that have failed after a success.
type failedTrials struct {
	after time.Time
	count int
}

func (f failedTrials) since(lastSuccess time.Time) int {
	if lastSuccess.Equal(f.after) {
		return f.count
	}
	return 0
}
