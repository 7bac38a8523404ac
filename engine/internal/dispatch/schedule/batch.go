package schedule

import (
	"math"
	"net/http"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/limiter"
	"github.com/surehook/surehook/internal/core/storage"
)

// Batch is the deliveries of one request to an endpoint with batches. It belongs to its
// turn, so its exported methods may be called between steps without the lane.
//
// Each delivery ends up in one of three ways: the caller records an outcome for it, it is
// Unsent and returns to the queue, or it is released. TurnEnded does the last two.
type Batch struct {
	policy   *Policy
	batcher  *batcher
	limit    int // of events in the request
	inBody   int
	runs     []run
	released []Item
	isPart   bool   // of a batch that was split
	trial    *trial // nil unless this request is one
}

// run is one row, or consecutive rows of a sequence.
type run struct {
	sent []Item // in the body
	rest []Item // not in the body; these follow sent
}

// Settlement is a delivery of a batch with the outcome to record.
type Settlement struct {
	Payload Payload
	Outcome storage.Outcome
}

func newBatch(s *batcher, first *Item) *Batch {
	policy := s.queue.policy
	b := &Batch{policy: policy, batcher: s, limit: batchLimit(policy, first), isPart: first.splitTo > 0, trial: first.trial}
	if b.trial == nil {
		b.addRun(*first)
	} else {
		b.runs = b.trial.runs
	}
	return b
}

func (b *Batch) addRun(it Item) {
	b.runs = append(b.runs, run{rest: appendRows(make([]Item, 0, 1+len(it.followers)), it)})
}

// Size returns the most events and bytes of event data that Fill can offer.
func (b *Batch) Size() (events, bytes int) {
	for _, r := range b.runs {
		for i := range min(len(r.rest), b.limit-events) {
			events++
			bytes += len(r.rest[i].Payload.Event().Data)
		}
	}
	return events, bytes
}

// Placement is what became of a delivery that Fill offered.
type Placement int

// The placements. The last two also apply to the rest of the delivery's sequence.
const (
	Added    Placement = iota // it is in the body
	Recorded                  // the caller has recorded an outcome for it without a request
	Deferred                  // it waits for a later request
	Released                  // it returns to the store
)

// Fill offers the deliveries for the body, in order.
func (b *Batch) Fill(offer func(*Item) Placement) {
	for i := range b.runs {
		b.fillRun(&b.runs[i], offer)
	}
}

func (b *Batch) fillRun(r *run, offer func(*Item) Placement) {
	for len(r.rest) > 0 {
		it := &r.rest[0]
		limit := min(b.limit, batchLimit(b.policy, it))
		if b.inBody >= limit {
			return
		}
		switch offer(it) {
		case Deferred:
			return
		case Released:
			b.releaseRest(r)
			return
		case Added:
			if b.inBody == 0 {
				b.limit = limit
			}
			b.inBody++
			r.sent = append(r.sent, *it)
		}
		r.rest = r.rest[1:]
	}
}

func (b *Batch) releaseRest(r *run) {
	b.released = append(b.released, r.rest...)
	r.rest = nil
}

// Sent returns the deliveries in the body, in order.
func (b *Batch) Sent() []*Item {
	rows := make([]*Item, 0, b.inBody)
	for _, r := range b.runs {
		for i := range r.sent {
			rows = append(rows, &r.sent[i])
		}
	}
	return rows
}

// Cancel releases all deliveries, after the request was canceled.
func (b *Batch) Cancel() {
	for _, r := range b.runs {
		b.released = slices.Concat(b.released, r.sent, r.rest)
	}
	b.runs = nil
}

// Unsent returns the runs that TurnEnded will queue again. The caller must count their
// payloads in Memory.Queued first.
func (b *Batch) Unsent() [][]Item {
	var runs [][]Item
	for _, r := range b.runs {
		if len(r.rest) > 0 {
			runs = append(runs, r.rest)
		}
	}
	return runs
}

// outcomes decides what the attempts mean for the deliveries in the body.
func (b *Batch) outcomes(attempts []*surehook.Attempt, v verdict) []storage.Outcome {
	outcomes := make([]storage.Outcome, 0, len(attempts))
	for _, r := range b.runs {
		for i := range r.sent {
			o := b.policy.outcome(r.sent[i].Delivery, attempts[len(outcomes)], v)
			o.SameRequest = len(outcomes) > 0
			// A failure must not use up the retries of a sequence's later events. Without
			// batches, they would not have been sent yet.
			if i > 0 && o.Decision == surehook.DecisionRetry {
				o.Extra = true
			}
			outcomes = append(outcomes, o)
		}
	}
	return outcomes
}

// settle either splits the batch, or returns the outcomes to record.
func (b *Batch) settle(outcomes []storage.Outcome, v verdict, receiver *control) []Settlement {
	if b.shrink(outcomes, v, receiver) {
		return nil
	}
	settled := make([]Settlement, len(outcomes))
	for i, it := range b.Sent() {
		settled[i] = Settlement{Payload: it.Payload, Outcome: outcomes[i]}
	}
	if b.trial != nil && outcomes[0].Attempt.Code != surehook.OK {
		b.batcher.trialFailed(receiver)
		return b.failTrial(settled)
	}
	if !decided(outcomes, surehook.DecisionRetry) {
		return settled
	}
	for i := range b.runs {
		if r := &b.runs[i]; len(r.sent) > 0 {
			b.releaseRest(r) // they must wait for the retry
		}
	}
	return settled
}

// shrink splits a batch whose outcomes should not be recorded, and reports whether it did.
func (b *Batch) shrink(outcomes []storage.Outcome, v verdict, receiver *control) bool {
	size := b.splitSize(outcomes)
	switch {
	case size > 0:
		b.split(size)
	case !failedAgain(outcomes), v.retryAfter > 0:
		return false
	case b.isPart && limiter.Refusal(outcomes[0].Attempt.HTTPStatus):
		return false // still more requests would add to the overload
	case !b.batcher.mayShrink(receiver):
		return false
	case b.isPart: // so the receiver has just shown that it is up
		b.split(half(outcomes))
	default:
		b.startTrial(outcomes, v)
	}
	return true
}

// splitSize returns the size of the batches that replace a request, or 0 if the response
// calls for no split. A request with several events never makes a dead letter, unless
// the failure is about the endpoint.
func (b *Batch) splitSize(outcomes []storage.Outcome) int {
	a := outcomes[0].Attempt
	switch {
	case len(outcomes) == 1:
		return 0
	case b.policy.extraSuccess(a) && a.HTTPStatus >= http.StatusBadRequest: // unlike a redirect, it may be about one of the events
		return half(outcomes)
	case a.Code == surehook.OK:
		return 0
	}
	switch a.HTTPStatus {
	case http.StatusBadRequest, http.StatusRequestEntityTooLarge, http.StatusUnprocessableEntity:
		return half(outcomes)
	}
	switch a.Code {
	case surehook.Status410, surehook.SecretUnavailable, surehook.InvalidURL:
		return 0
	}
	if decided(outcomes, surehook.DecisionFail) {
		return 1
	}
	return 0
}

func half(outcomes []storage.Outcome) int { return (len(outcomes) + 1) / 2 }

// decided reports whether any outcome has a decision.
func decided(outcomes []storage.Outcome, decision surehook.Decision) bool {
	return slices.ContainsFunc(outcomes, func(o storage.Outcome) bool { return o.Decision == decision })
}

// failedAgain reports whether a request with several events has failed, and was a retry.
func failedAgain(outcomes []storage.Outcome) bool {
	if len(outcomes) == 1 || outcomes[0].Attempt.Code.Ours() {
		return false
	}
	return slices.ContainsFunc(outcomes, func(o storage.Outcome) bool {
		return o.Decision == surehook.DecisionRetry && o.Delivery.Attempt > 0
	})
}

// split makes the rows of the body unsent again, for batches of at most this size.
func (b *Batch) split(size int) {
	for i, r := range b.runs {
		for k := range r.sent {
			r.sent[k].splitTo = size
		}
		b.runs[i] = run{rest: slices.Concat(r.sent, r.rest)}
	}
}

// trial sends one event of a failed batch alone, to tell a bad event from a receiver that
// is down. If it succeeds, the rest of the batch is halved. Otherwise the batch's outcomes
// are recorded, and its events are retried together.
type trial struct {
	runs     []run                     // of the batch, with the event to send first
	outcomes map[int64]storage.Outcome // by delivery ID
	jitter   jitter                    // of those outcomes
}

// startTrial replaces the runs with one queue entry, so that recalls, memory limits and
// releases cover the rows that wait for the trial's result.
func (b *Batch) startTrial(outcomes []storage.Outcome, v verdict) {
	t := &trial{outcomes: make(map[int64]storage.Outcome, len(outcomes)), jitter: v.jitter}
	for _, o := range outcomes {
		o.SameRequest = true // the endpoint's health counts the trial
		t.outcomes[o.Delivery.ID] = o
	}
	chosen := b.trialRun(outcomes[0].Delivery.Attempt)
	b.split(half(outcomes))
	t.runs = slices.Concat(b.runs[chosen:], b.runs[:chosen])
	var rows []Item
	for _, r := range t.runs {
		rows = append(rows, r.rest...)
	}
	rows[0].splitTo = 1
	rows[0].trial = t
	b.runs = []run{{rest: rows}}
}

// trialRun returns the index of the run that supplies a trial's event. Steps of the golden
// ratio put the choices of successive attempts far apart, whatever the size of the batch.
func (b *Batch) trialRun(attempt int) int {
	var inBody []int
	for i, r := range b.runs {
		if len(r.sent) > 0 {
			inBody = append(inBody, i)
		}
	}
	_, position := math.Modf(float64(attempt) * math.Phi)
	return inBody[int(position*float64(len(inBody)))]
}

// failTrial appends the outcomes that waited for a trial, and releases the other rows.
func (b *Batch) failTrial(settled []Settlement) []Settlement {
	for i := range b.runs {
		r := &b.runs[i]
		for len(r.rest) > 0 {
			o, waited := b.trial.outcomes[r.rest[0].ID]
			if !waited {
				break
			}
			settled = append(settled, Settlement{Payload: r.rest[0].Payload, Outcome: o})
			r.rest = r.rest[1:]
		}
		b.releaseRest(r)
	}
	return settled
}
