package dispatch

import (
	"context"
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/endpoint/retry"
	"github.com/surehook/surehook/internal/core/event/expr"
	"github.com/surehook/surehook/internal/core/storage"
)

// throttleWait bounds the wait for an expensive expression. It is below
// schedule.LeaseMargin, so that the attempt still ends within the lease.
const throttleWait = 2 * time.Second

// noWait is already canceled. It spares cheap expressions the cost of a timer.
var noWait = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

// worker makes the request of one turn, and passes its outcomes to the recorder.
type worker struct {
	*Dispatcher
	lane    *lane
	turn    *schedule.Turn
	route   *request.Route
	tracked *sync.WaitGroup // from Turns.begin
	tried   bool            // the turn has an attempt to record, or has met a fault of the node
}

func (d *Dispatcher) startTurn(l *lane, t *schedule.Turn, route *request.Route) {
	d.run(task{worker: worker{Dispatcher: d, lane: l, turn: t, route: route, tracked: d.Turns.begin()}})
}

func (w *worker) takeTurn() {
	defer w.tracked.Done()
	if w.turn.Batch == nil {
		w.deliver()
	} else {
		deliverBatch(*w)
	}
	*w.turn = schedule.Turn{} // an idle goroutine may still refer to the turn
}

// deliver is the turn of a single delivery.
func (w *worker) deliver() {
	t := w.turn
	p := parcelOf(t.Payload)
	charge := p.charge
	canceled := p.canceledAt(w.lane.key)
	content := &p.Parcel
	if schedule.Large(p.Size()) {
		content = w.route.Compact(content)
	}
	t.Payload = nil // so that the original of a compacted event can be freed
	route, skip, err := w.plan(&t.Delivery, content)
	switch {
	case err != nil, canceled:
		w.abandon(surehook.DecisionRelease)
	case skip:
		w.abandon(surehook.DecisionSkip)
	default:
		w.attempt(route, content)
	}
	w.memory.drop(charge)
	w.finish()
	w.lane.handle(schedule.TurnEnded{Turn: t})
}

func (w *worker) abandon(decision surehook.Decision) {
	w.lane.handle(schedule.Abandoned{Turn: w.turn})
	w.conclude(result{Outcome: storage.Outcome{Delivery: w.turn.Delivery, Decision: decision, Version: w.turn.Policy.Version}, lane: w.lane})
}

// conclude passes the outcome of a single delivery to steps or to the recorder.
func (w *worker) conclude(o result) {
	if !w.turn.Policy.Ordered || !w.steps.offer(o, w.tracked) {
		w.recorder.put(o)
	}
}

func (w *worker) attempt(route *request.Route, p *request.Parcel) {
	t := w.turn
	var a *surehook.Attempt
	var res egress.Result
	if code, reason := w.outlived(t.Policy, &t.Delivery, p.Event()); code != surehook.OK {
		a = w.unsent(&t.Delivery, p, code, reason)
	} else {
		a, res = w.sender.Send(w.ctx, route, p, request.Params{Number: t.Attempt + 1, MayHang: t.MayHang})
	}
	if res.Cancelled {
		w.noteInterrupted(p.Event(), t.Delivery, a)
		w.abandon(surehook.DecisionRelease)
		return
	}
	if w.withhold(route, &res) {
		w.recordWithoutAttempt(w.lane, t.Delivery, surehook.DecisionRelease)
		return
	}
	responded := schedule.Responded{Turn: t, Attempt: a, RetryAfter: retry.After(res.RetryAfter, w.opt.StoreNow())}
	w.lane.mu.Lock()
	outcome := w.lane.stepLocked(responded).Outcome
	blocked := w.lane.state.LastBlock()
	w.lane.mu.Unlock()
	w.conclude(w.report(p.Event(), outcome, blocked))
}

// withhold reports whether a request has failed by the operator's fault. It has then ended
// the turn's request and held the lane, and the caller must release the deliveries.
func (w *worker) withhold(route *request.Route, res *egress.Result) bool {
	if !w.Faults.excuses(w.lane, w.turn.Policy, route, res) {
		return false
	}
	w.tried = true
	w.stops.interrupt(w.lane.key, w.opt.Now())
	w.lane.handle(schedule.Faulted{Turn: w.turn})
	return true
}

// noteInterrupted records an attempt that a shutdown has canceled, because the receiver may
// have processed it. Its delivery stays as it was, so the next attempt has the same number.
func (w *worker) noteInterrupted(ev *surehook.Event, d storage.Delivery, a *surehook.Attempt) {
	a.Status = surehook.AttemptFailed
	a.Code = surehook.Interrupted
	a.Error = "the server shut down before the receiver responded"
	outcome := storage.Outcome{Delivery: d, Decision: surehook.DecisionRecordOnly, Attempt: a, Version: w.turn.Policy.Version}
	w.recorder.put(w.report(ev, outcome, schedule.LastBlock{}))
}

// unsent returns an attempt that failed without a request.
func (w *worker) unsent(d *storage.Delivery, p *request.Parcel, code surehook.Code, reason string) *surehook.Attempt {
	a := w.sender.NewAttempt(w.route, p, d.Attempt+1)
	a.Code = code
	a.Error = reason
	return a
}

// report passes an outcome to the observer, and returns it for the recorder.
func (w *worker) report(ev *surehook.Event, o storage.Outcome, blocked schedule.LastBlock) result {
	w.tried = true
	d := &o.Delivery
	if d.Manual {
		request.MarkManual(o.Attempt)
	}
	w.observe(Try{Endpoint: w.route.Endpoint, Event: ev, Attempt: o.Attempt, Decision: o.Decision, Wait: o.Wait,
		Host: w.route.Host(), First: d.FirstAttempt == 1 && d.Attempt == 0, Due: d.Due, Blocked: blocked.Since(d.Due)})
	o.Origin = storage.OriginOf(ev).At(w.route.Tenant, w.route.Partner)
	rule := w.turn.Policy.HealthRule()
	rule.Disabled = w.opt.DisabledEvent
	return result{Outcome: o, lane: w.lane, rule: rule, occurred: ev.OccurredAt, deliverAt: ev.DeliverAt}
}

// finish releases the turn's grant, and reports a turn whose progress the store will not show.
func (w *worker) finish() {
	if !w.tried && w.opt.Decided != nil {
		w.opt.Decided(w.lane.key)
	}
	for _, g := range w.scheduler.Release(w.turn.Grant.(*grant), w.now().Sub(w.turn.Started)) {
		g.Lane().handle(schedule.Granted{Grant: g})
	}
}

// plan runs the endpoint's filter and transforms. It returns the route of the attempt, or
// that the filter skips the delivery. It fails if the expressions are still over their
// time budget after throttleWait.
func (w *worker) plan(d *storage.Delivery, p *request.Parcel) (planned *request.Route, skip bool, err error) {
	r := w.route
	if r.Filter == "" && r.Transform == "" && r.RequestTransform == "" || p.Erased() {
		return r, false, nil
	}
	if p.Event().Damaged != "" { // a filter must not skip it for its missing data
		return r, false, nil
	}
	plan, err := w.prepare(p.Event(), d.Attempt < d.FirstAttempt)
	if plan.Skip && d.Manual { // a resend overrides the filter's verdict
		plan, err = w.prepare(p.Event(), false)
	}
	if err != nil {
		return nil, false, err
	}
	if r.Filter != "" && w.opt.Verdict != nil {
		w.opt.Verdict(p.Event(), *d, plan.Skip)
	}
	if plan.Skip {
		return nil, true, nil
	}
	return r.With(plan), false, nil
}

func (w *worker) prepare(ev *surehook.Event, filter bool) (expr.Plan, error) {
	plan, err := w.opt.Expressions.Prepare(noWait, w.route.Endpoint, ev, filter)
	if err == nil {
		return plan, nil
	}
	ctx, cancel := context.WithTimeout(w.open, throttleWait)
	defer cancel()
	return w.opt.Expressions.Prepare(ctx, w.route.Endpoint, ev, filter)
}
