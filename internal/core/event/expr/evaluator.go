package expr

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/event/bodyformat"
)

// Evaluator runs the expressions of one engine. It is safe for concurrent use.
type Evaluator struct {
	programs [RequestTransform + 1]sync.Map // by Kind: programKey → *cachedProgram
	data     dataCache
	throttle *throttle
}

// A long expression can take 100 ms to compile, so it is compiled under the throttle.
const (
	inlineBytes = 256
	compileWait = 5 * time.Millisecond // enough for an ordinary one
)

type cachedProgram struct {
	source    string
	ready     chan struct{} // closed when program or err is set
	program   *program
	err       error
	allowance *rate.Limiter
}

func (c *cachedProgram) compiled() bool {
	select {
	case <-c.ready:
		return true
	default:
		return false
	}
}

// NewEvaluator returns an Evaluator.
func NewEvaluator() *Evaluator { return &Evaluator{throttle: newThrottle()} }

func sourceOf(kind Kind, ep *surehook.Endpoint) string {
	switch kind {
	case Filter:
		return ep.Filter
	case RequestTransform:
		return ep.RequestTransform
	default:
		return ep.Transform
	}
}

func formatOf(kind Kind, ep *surehook.Endpoint) bodyformat.Format {
	if kind != Transform {
		return bodyformat.Format{}
	}
	return bodyformat.Of(ep)
}

// Changed returns the kinds of expressions whose source or output format differs between two
// versions of an endpoint. If before is nil, it returns all kinds.
func Changed(before, after *surehook.Endpoint) (kinds []Kind) {
	for kind := range mapping { // the kinds before it belong to endpoints
		if before == nil || sourceOf(kind, before) != sourceOf(kind, after) || formatOf(kind, before) != formatOf(kind, after) {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

// program returns an endpoint's expression, and starts to compile it on first use.
func (v *Evaluator) program(kind Kind, ep *surehook.Endpoint) *cachedProgram {
	return v.cached(kind, ep, programKey{endpoint: ep.Key}, sourceOf(kind, ep))
}

// programKey names an endpoint's current expression, or its nth earlier filter.
type programKey struct {
	endpoint int64
	earlier  int
}

func (v *Evaluator) cached(kind Kind, ep *surehook.Endpoint, key programKey, source string) *cachedProgram {
	entry, _ := v.programs[kind].Load(key)
	if cached, ok := entry.(*cachedProgram); ok && cached.source == source {
		return cached
	}
	c := &cachedProgram{source: source, ready: make(chan struct{}), allowance: rate.NewLimiter(allowancePerSec, allowanceBurst)}
	build := func() {
		c.program, c.err = compile(kind, source)
		close(c.ready)
	}
	if len(source) <= inlineBytes {
		build()
		v.programs[kind].Store(key, c)
		return c
	}
	v.programs[kind].Store(key, c)
	go func() { _ = v.throttle.do(context.Background(), scope{ep.Tenant, ep.Partner}, build) }() // cannot be canceled
	select {
	case <-c.ready:
	case <-time.After(compileWait):
	}
	return c
}

// Forget drops the programs of a deleted endpoint.
func (v *Evaluator) Forget(endpoint int64) {
	for earlier := range surehook.MaxEarlierFilters + 1 {
		v.programs[Filter].Delete(programKey{endpoint, earlier})
	}
	v.programs[Transform].Delete(programKey{endpoint: endpoint})
	v.programs[RequestTransform].Delete(programKey{endpoint: endpoint})
}

// Select removes, in place, the endpoints whose filter rejects ev. It does not wait for
// the throttle: endpoints whose filter fails or is expensive stay, and Prepare decides.
// undecided lists the selected endpoints whose filter did not run to its end.
func (v *Evaluator) Select(endpoints []*surehook.Endpoint, ev *surehook.Event) (selected, undecided []*surehook.Endpoint) {
	var data *document
	selected = slices.DeleteFunc(endpoints, func(ep *surehook.Endpoint) bool {
		if ep.Filter == "" {
			return false
		}
		if data == nil {
			data = v.data.get(ev)
		}
		rejected, decided := v.program(Filter, ep).runInline(ev, data)
		if !decided {
			undecided = append(undecided, ep)
		}
		return rejected
	})
	return selected, undecided
}

// At fan-out, a filter's evaluations of more than freeCost steps draw on an allowance.
const (
	freeCost        = 250
	allowancePerSec = 100_000
	allowanceBurst  = 50_000
)

func (c *cachedProgram) runInline(ev *surehook.Event, data *document) (rejected, decided bool) {
	if !c.compiled() || c.err != nil || c.allowance.Tokens() < InlineCost {
		return false, false
	}
	result := c.program.run(Filter, bodyformat.Format{}, ev, data, InlineCost)
	if result.Matched {
		data.lastMatch.Store(&match{c.program, ev})
	}
	if result.cost > freeCost {
		c.allowance.ReserveN(time.Now(), min(result.cost, InlineCost))
	}
	return result.Rejected(), !errors.Is(result.Failure, errCost)
}

// Rejected reports whether a filter excludes the event. A filter that fails does not:
// its delivery is queued and becomes a dead letter.
func (r Result) Rejected() bool { return !r.Matched && r.Failure == nil }

// Evaluate runs an endpoint's expression, which must be set. It returns an error only
// if ctx ends while it waits for the throttle.
func (v *Evaluator) Evaluate(ctx context.Context, kind Kind, ep *surehook.Endpoint, ev *surehook.Event) (Result, error) {
	return v.evaluate(ctx, v.program(kind, ep), kind, ep, ev)
}

func (v *Evaluator) evaluate(ctx context.Context, c *cachedProgram, kind Kind, ep *surehook.Endpoint, ev *surehook.Event) (Result, error) {
	if !c.compiled() {
		select {
		case <-c.ready:
		case <-ctx.Done():
			return Result{}, ctx.Err()
		}
	}
	if c.program == nil {
		return Result{Failure: c.err}, nil
	}
	data := v.data.get(ev)
	if last := data.lastMatch.Load(); last != nil && *last == (match{c.program, ev}) {
		return Result{Matched: true}, nil
	}
	format := formatOf(kind, ep)
	result := c.program.run(kind, format, ev, data, InlineCost)
	if !errors.Is(result.Failure, errCost) {
		return result, nil
	}
	err := v.throttle.do(ctx, scope{ep.Tenant, ep.Partner}, func() { result = c.program.run(kind, format, ev, data, accept.MaxExpressionCost) })
	return result, err
}

// Try compiles an expression that is not saved yet, under its scope's throttle, and
// evaluates it unless ev is nil. An invalid expression is an InvalidRequest error.
func (v *Evaluator) Try(ctx context.Context, kind Kind, ep *surehook.Endpoint, ev *surehook.Event) (result Result, err error) {
	source := sourceOf(kind, ep)
	if source == "" {
		return Result{Matched: true}, nil
	}
	var invalid error
	err = v.throttle.do(ctx, scope{ep.Tenant, ep.Partner}, func() {
		var p *program
		if p, invalid = compile(kind, source); invalid != nil {
			return
		}
		format := formatOf(kind, ep)
		if invalid = cmp.Or(p.mistake, checkResultType(format, p.result)); invalid != nil {
			return
		}
		if ev != nil {
			result = p.run(kind, format, ev, v.data.get(ev), accept.MaxExpressionCost)
		}
	})
	if invalid != nil {
		err = surehook.Invalid([...]string{Filter: "filter", Transform: "transform", RequestTransform: "request_transform"}[kind], invalid.Error())
	}
	return result, err
}

// Plan says what to do with a queued delivery. The zero value sends it unchanged.
type Plan struct {
	Skip   bool          // the filter rejects the event
	Code   surehook.Code // if set, the delivery becomes a dead letter
	Reason string
	Body   []byte // replaces the envelope

	Request *RequestParts // nil without a request transform
}

// RequestFailure returns the plan of a delivery whose request transform failed.
func RequestFailure(cause error) Plan {
	return Plan{Code: surehook.TransformFailed, Reason: "request_transform: " + cause.Error()}
}

// Prepare applies an endpoint's expressions to a queued delivery. Retries and tests
// pass false for filter. The error is that of Evaluate.
func (v *Evaluator) Prepare(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event, filter bool) (Plan, error) {
	if filter && ep.Filter != "" {
		switch result, err := v.filterQueued(ctx, ep, ev); {
		case err != nil:
			return Plan{}, err
		case result.Failure != nil:
			return Plan{Code: surehook.FilterFailed, Reason: result.Failure.Error()}, err
		case result.Rejected():
			return Plan{Skip: true}, nil
		}
	}
	var plan Plan
	if ep.RequestTransform != "" {
		result, err := v.Evaluate(ctx, RequestTransform, ep, ev)
		if result.Failure != nil {
			return RequestFailure(result.Failure), err
		}
		if err != nil {
			return Plan{}, err
		}
		plan.Request = result.Request
	}
	if ep.Transform == "" {
		return plan, nil
	}
	result, err := v.Evaluate(ctx, Transform, ep, ev)
	if result.Failure != nil {
		return Plan{Code: surehook.TransformFailed, Reason: result.Failure.Error()}, err
	}
	plan.Body = result.Body
	return plan, err
}
