package dispatch

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/expr"
)

// throttleWait bounds the wait for an expensive expression. It is below leaseMargin, so
// that the attempt still ends within the lease.
const throttleWait = 2 * time.Second

// noWait is already canceled. It spares cheap expressions the cost of a timer.
var noWait = func() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}()

// applyExpressions runs the endpoint's filter and transform, and reports whether an
// attempt follows. Otherwise the delivery was skipped or returned to the store.
func (l *lane) applyExpressions(t *turn) bool {
	planned, skip, err := l.plan(t.route, &t.item)
	if err == nil && !skip {
		t.route = planned
		return true
	}
	decision := surehook.Skip
	if err != nil {
		decision = surehook.Release
	}
	l.finished(t, feedback{})
	l.d.recorder.put(result{Outcome: surehook.Outcome{Delivery: t.Delivery, Decision: decision}, lane: l})
	return false
}

// plan returns the route of a row's attempt, or that the filter skips the row. It fails
// if the expressions are still over their time budget after throttleWait.
func (l *lane) plan(r *route, it *item) (planned *route, skip bool, err error) {
	if r.Filter == "" && r.Transform == "" || it.parcel.gone() {
		return r, false, nil
	}
	plan, err := l.prepare(r, it.parcel.event, it.Attempt < it.FirstAttempt)
	if plan.Skip && it.Manual { // a resend overrides the filter's verdict
		plan, err = l.prepare(r, it.parcel.event, false)
	}
	if err != nil {
		return nil, false, err
	}
	if plan.Skip {
		return nil, true, nil
	}
	return r.with(plan), false, nil
}

func (l *lane) prepare(r *route, ev *surehook.Event, filter bool) (expr.Plan, error) {
	plan, err := l.d.opt.Expressions.Prepare(noWait, r.Endpoint, ev, filter)
	if err == nil {
		return plan, err
	}
	ctx, cancel := context.WithTimeout(l.d.open, throttleWait)
	defer cancel()
	return l.d.opt.Expressions.Prepare(ctx, r.Endpoint, ev, filter)
}

// with returns the route of one attempt, which sends the plan's body or reports its failure.
func (r *route) with(plan expr.Plan) *route {
	planned := *r
	planned.transformed = plan.Body
	if plan.Code != surehook.OK {
		planned.broken, planned.reason = plan.Code, plan.Reason
	}
	return &planned
}
