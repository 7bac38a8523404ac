package dispatch

import (
	"slices"
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/retry"
)

// batchTurn is a turn whose request carries several rows.
type batchTurn struct {
	*turn
	limit    int // of events in the request
	runs     []run
	examined int // rows that fill has evaluated
	body     batchBody
	first    *route // of the first event in the body, with its transform applied
}

// run is one row, or consecutive rows of a sequence.
type run struct {
	sent []item // in the body
	rest []item // not in the body; these follow sent
}

func (b *batchTurn) addRun(it item) {
	rows := append(make([]item, 0, 1+len(it.followers)), it)
	rows[0].followers = nil
	b.runs = append(b.runs, run{rest: append(rows, it.followers...)})
}

// size estimates the events and the bytes of the body.
func (b *batchTurn) size() (events, bytes int) {
	const overhead = 160 // of an element
	for _, r := range b.runs {
		for i := range min(len(r.rest), b.limit-events) {
			events++
			bytes += len(r.rest[i].parcel.event.Data) + overhead
		}
	}
	return events, min(bytes, surehook.MaxBatchBytes)
}

// sent returns the rows in the body, in order.
func (b *batchTurn) sent() []*item {
	rows := make([]*item, 0, b.body.len())
	for _, r := range b.runs {
		for i := range r.sent {
			rows = append(rows, &r.sent[i])
		}
	}
	return rows
}

// deliverBatch sends one request, and returns the rows that it did not settle to the queue.
func (l *lane) deliverBatch(b *batchTurn) {
	b.body = newBatchBody(b.size())
	for i := range b.runs {
		l.fill(b, &b.runs[i])
	}
	if b.body.len() == 0 {
		l.finished(b.turn, feedback{})
	} else {
		l.sendBatch(b)
	}
	var unsent [][]item
	for _, r := range b.runs {
		if len(r.rest) > 0 {
			unsent = append(unsent, r.rest)
		}
	}
	l.requeue(b.backlog, unsent)
	l.endTurn(b.turn)
	*b = batchTurn{} // an idle worker may still refer to b
}

// fill adds the rows of a run to the body, until one does not fit.
func (l *lane) fill(b *batchTurn, r *run) {
	for len(r.rest) > 0 {
		it := &r.rest[0]
		empty := b.body.len() == 0
		if !b.accepts(it, l.d.now()) {
			return
		}
		b.examined++
		planned, skip, err := l.plan(b.route, it)
		switch {
		case err != nil && !empty: // the expressions are over their time budget
			return
		case err != nil:
			l.free(r.rest)
			r.rest = nil
			return
		case skip:
			l.settleRow(it, result{Outcome: surehook.Outcome{Delivery: it.Delivery, Decision: surehook.Skip}, lane: l})
		case l.buryUnsendable(planned, it):
		case !b.body.add(planned, it.parcel.event, planned.body(it.parcel, nil)):
			return
		default:
			r.sent = append(r.sent, *it)
			if empty {
				b.first = planned
				b.limit = min(b.limit, b.route.batchLimit(it))
			}
		}
		r.rest = r.rest[1:]
	}
}

// accepts reports whether a row may be the next one in the body.
func (b *batchTurn) accepts(it *item, now time.Time) bool {
	if b.examined > 0 && now.Sub(b.started) > throttleWait {
		return false // the request must still end within the lease
	}
	n := b.body.len()
	return n < b.limit && n < b.route.batchLimit(it)
}

// buryUnsendable ends a delivery that cannot be part of any request, and reports whether it did.
func (l *lane) buryUnsendable(r *route, it *item) bool {
	code, why := r.outlived(it, l.d.now())
	switch {
	case code != surehook.OK:
	case it.parcel.gone():
		code = surehook.EventUnavailable
		why = eventErased
	case r.broken.Final():
		code = r.broken
		why = r.reason
	default:
		return false
	}
	a := l.d.begun(r, it.parcel, it.Attempt+1)
	a.Code = code
	a.Error = why
	l.settleRow(it, l.report(r, it, l.d.outcome(r, it, a, verdict{random: l.d.opt.Random})))
	return true
}

func (l *lane) settleRow(it *item, o result) {
	l.d.recorder.put(o)
	l.d.memory.drop(it.parcel)
}

// sendBatch makes the request. Then it either records an attempt for each of its rows,
// or splits it.
func (l *lane) sendBatch(b *batchTurn) {
	d := l.d
	rows := b.sent()
	b.body.finish()
	request, res := d.safeSend(d.ctx, b.first, rows[0].parcel, sending{number: rows[0].Attempt + 1, mayHang: b.mayHang, batch: &b.body})
	if res.Cancelled {
		l.finished(b.turn, feedback{})
		for i, r := range b.runs {
			l.free(slices.Concat(r.sent, r.rest))
			b.runs[i].rest = nil
		}
		return
	}
	// With the same jitter, rows that fail together are retried together.
	v := verdict{retryAfter: retry.After(res.RetryAfter, d.now()), random: sync.OnceValue(d.opt.Random)}
	if b.trial != nil {
		v.random = b.trial.random
	}
	v.overloaded = b.route.overloadRetries && l.serving(b.turn, request, v.retryAfter)
	outcomes := make([]surehook.Outcome, len(rows))
	for i, it := range rows {
		outcomes[i] = d.outcome(b.route, it, b.attempt(d, request, it, i), v)
		outcomes[i].SameRequest = i > 0
	}
	if d.opt.ExtraAttempts {
		b.excuseFollowers(outcomes)
	}
	l.finished(b.turn, b.route.feedback(outcomes[0].Attempt, v.retryAfter))
	if l.shrink(b, outcomes, v) {
		return
	}
	for i, it := range rows {
		l.settleRow(it, l.report(b.route, it, outcomes[i]))
	}
	if b.trial != nil && request.Code != surehook.OK {
		l.failTrial(b)
		return
	}
	if !decided(outcomes, surehook.Again) {
		return
	}
	for i, r := range b.runs {
		if len(r.sent) > 0 {
			l.free(r.rest) // they must wait for the retry
			b.runs[i].rest = nil
		}
	}
}

// excuseFollowers keeps a failure from using up the retries of a sequence's later events.
// Without batches, they would not have been sent yet.
func (b *batchTurn) excuseFollowers(outcomes []surehook.Outcome) {
	for _, r := range b.runs {
		for i := 1; i < len(r.sent); i++ {
			if outcomes[i].Decision == surehook.Again {
				outcomes[i].Extra = true
			}
		}
		outcomes = outcomes[len(r.sent):]
	}
}

// attempt returns the attempt of the row at an index of the body.
func (b *batchTurn) attempt(d *Dispatcher, request *surehook.Attempt, it *item, index int) *surehook.Attempt {
	if index == 0 {
		return request
	}
	a := d.begun(b.route, it.parcel, it.Attempt+1)
	a.CreatedAt = request.CreatedAt
	a.Duration = request.Duration
	a.Phases = request.Phases
	a.Code = request.Code
	a.HTTPStatus = request.HTTPStatus
	a.Error = request.Error
	if request.RequestRecord != nil {
		a.RequestRecord = b.body.record(index)
	}
	return a
}

// decided reports whether any outcome has a decision.
func decided(outcomes []surehook.Outcome, decision surehook.Decision) bool {
	return slices.ContainsFunc(outcomes, func(o surehook.Outcome) bool { return o.Decision == decision })
}
