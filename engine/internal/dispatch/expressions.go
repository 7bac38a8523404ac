package dispatch

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/expr"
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
	r, p := t.route, t.parcel
	if r.Filter == "" && r.Transform == "" || p.event.Erased || p.erased.Load() {
		return true
	}
	plan, err := l.prepare(t, t.Attempt < t.FirstAttempt)
	if plan.Skip && t.Manual { // a resend overrides the filter's verdict
		plan, err = l.prepare(t, false)
	}
	if err == nil && !plan.Skip {
		t.route = r.with(plan)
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

func (l *lane) prepare(t *turn, filter bool) (expr.Plan, error) {
	if plan, err := l.d.opt.Expressions.Prepare(noWait, t.route.Endpoint, t.parcel.event, filter); err == nil {
		return plan, nil
	}
	ctx, cancel := context.WithTimeout(l.d.open, throttleWait)
	defer cancel()
	return l.d.opt.Expressions.Prepare(ctx, t.route.Endpoint, t.parcel.event, filter)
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
