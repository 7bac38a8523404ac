package dispatch

import (
	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
	"github.com/surehook/surehook/internal/core/endpoint/retry"
)

// batchWorker is the worker of a turn whose request carries several deliveries.
type batchWorker struct {
	worker
	body    *request.BatchBody
	offered int            // deliveries whose expressions have run
	first   *request.Route // of the first event in the body, with its transform applied
}

// deliverBatch sends one request, and returns the deliveries that it did not settle to the queue.
func deliverBatch(base worker) {
	t := base.turn
	w := &batchWorker{worker: base, body: request.NewBatchBody(t.Batch.Size())}
	t.Batch.Fill(w.offer)
	if w.body.Len() == 0 {
		w.lane.handle(schedule.Abandoned{Turn: t})
	} else {
		w.send()
	}
	var unsent []schedule.Payload
	for _, run := range t.Batch.Unsent() {
		for i := range run {
			w.memory.requeue(parcelOf(run[i].Payload).charge)
			unsent = append(unsent, run[i].Payload)
		}
	}
	w.finish()
	w.handleRows(w.lane, schedule.TurnEnded{Turn: t}, unsent, 0) // no recall has seen rows that were taken
}

// offer tries to add a delivery to the body.
func (w *batchWorker) offer(it *schedule.Item) schedule.Placement {
	if w.offered > 0 && w.now().Sub(w.turn.Started) > throttleWait {
		return schedule.Deferred // the request must still end within the lease
	}
	w.offered++
	p := parcelOf(it.Payload)
	if p.canceledAt(w.lane.key) {
		return schedule.Released
	}
	empty := w.body.Len() == 0
	route, skip, err := w.plan(&it.Delivery, &p.Parcel)
	switch {
	case err != nil && empty: // the expressions are over their time budget
		return schedule.Released
	case err != nil:
		return schedule.Deferred
	case skip:
		w.recordWithoutAttempt(w.lane, it.Delivery, surehook.DecisionSkip)
		w.memory.drop(p.charge)
		return schedule.Recorded
	}
	if code, reason := w.unsendable(route, it); code != surehook.OK {
		a := w.unsent(&it.Delivery, &p.Parcel, code, reason)
		w.settle(schedule.Settlement{Payload: p, Outcome: w.turn.Policy.Unsent(it.Delivery, a, w.opt.Random())})
		return schedule.Recorded
	}
	if !w.body.Add(route, &p.Parcel) {
		return schedule.Deferred
	}
	if empty {
		w.first = route
	}
	return schedule.Added
}

// unsendable returns why a delivery cannot be part of any request, or surehook.OK.
func (w *batchWorker) unsendable(route *request.Route, it *schedule.Item) (surehook.Code, string) {
	p := parcelOf(it.Payload)
	if code, reason := w.outlived(w.turn.Policy, &it.Delivery, p.Event()); code != surehook.OK {
		return code, reason
	}
	if p.Erased() {
		return surehook.EventUnavailable, request.ErasedReason
	}
	if code, reason := route.Failure(); code.Final() {
		return code, reason
	}
	return surehook.OK, ""
}

func (w *batchWorker) send() {
	t := w.turn
	rows := t.Batch.Sent()
	w.body.Finish()
	params := request.Params{Number: rows[0].Attempt + 1, MayHang: t.MayHang, Batch: w.body}
	first, res := w.sender.Send(w.ctx, w.first, &parcelOf(rows[0].Payload).Parcel, params)
	attempts := append(make([]*surehook.Attempt, 0, len(rows)), first)
	for i := 1; i < len(rows); i++ {
		a := w.sender.NewAttempt(w.route, &parcelOf(rows[i].Payload).Parcel, rows[i].Attempt+1)
		w.body.CopyResult(a, first, i)
		attempts = append(attempts, a)
	}
	if res.Cancelled {
		for i, row := range rows {
			w.noteInterrupted(row.Payload.Event(), row.Delivery, attempts[i])
		}
		w.lane.handle(schedule.Abandoned{Turn: t})
		t.Batch.Cancel()
		return
	}
	if w.withhold(w.first, &res) {
		t.Batch.Cancel()
		return
	}
	responded := schedule.BatchResponded{Turn: t, Attempts: attempts, RetryAfter: retry.After(res.RetryAfter, w.opt.StoreNow())}
	w.lane.mu.Lock()
	settled := w.lane.stepLocked(responded).Settled
	w.lane.mu.Unlock()
	w.settle(settled...)
}

func (w *batchWorker) settle(settled ...schedule.Settlement) {
	w.lane.mu.Lock()
	blocked := w.lane.state.LastBlock()
	w.lane.mu.Unlock()
	results := make([]result, len(settled))
	for i, s := range settled {
		results[i] = w.report(s.Payload.Event(), s.Outcome, blocked)
	}
	w.recorder.putTogether(results)
	for _, s := range settled {
		w.memory.drop(parcelOf(s.Payload).charge)
	}
}
