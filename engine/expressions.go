package engine

import (
	"cmp"
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/fanout"
	"github.com/surehook/surehook/internal/core/expr"
)

// MaxExpressionBytes is the size limit of a filter or a transform.
const MaxExpressionBytes = expr.MaxBytes

// Preview shows what an endpoint's filter and transform do with an event.
type Preview struct {
	Matched        bool   // the filter is true, or there is none
	MissingField   string // the absent or null field that made the filter false, if any
	FilterError    string // why the filter would make a dead letter
	Body           []byte // the request body, whether or not the filter matched
	TransformError string // why the transform would make a dead letter

	RequestTransformError string // why the request transform would make a dead letter

	// Request has the method, the masked URL and the masked headers, but no body. It is nil for a pull endpoint.
	Request *surehook.SentRequest
}

// Preview evaluates the expressions of ep, which need not be saved, for a stored or an
// example event. It stores and sends nothing, and ignores the endpoint's event types,
// subjects and identities.
func (e *Engine) Preview(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event) (Preview, error) {
	if ev.Erased {
		return Preview{}, surehook.Invalid("event_id", "is event_unavailable: its data was erased")
	}
	if ev.Key == 0 {
		example := *ev
		if err := e.rules.AcceptExample(ctx, &example); err != nil {
			return Preview{}, err
		}
		ev = &example
	}
	filter, filterErr := e.expressions.Try(ctx, expr.Filter, ep, ev)
	transform, transformErr := e.expressions.Try(ctx, expr.Transform, ep, ev)
	computed, computedErr := e.expressions.Try(ctx, expr.RequestTransform, ep, ev)
	if err := cmp.Or(filterErr, transformErr, computedErr, checkTransformable(ep), checkCombination(ep)); err != nil {
		return Preview{}, err
	}
	if computed.Request != nil {
		if err := request.CheckComputed(ep, computed.Request); err != nil {
			computed = expr.Result{Failure: err}
		}
	}
	attempt := e.ids.pullAttempt(surehook.Delivery{})
	if ep.Transform == "" {
		transform.Body = request.Body(ep, ev, attempt)
	}
	preview := Preview{Matched: filter.Matched, MissingField: filter.MissingField, FilterError: errorText(filter.Failure),
		Body: request.Alone(ep, ev, transform.Body), TransformError: errorText(transform.Failure), RequestTransformError: errorText(computed.Failure)}
	if !ep.Pulled() {
		preview.Request = e.disp.PreviewRequest(ep, ev, *attempt, computed.Request)
	}
	return preview, nil
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func (e *Engine) checkPatchedExpressions(ctx context.Context, id string, p *Patch) error {
	ep, err := e.store.Endpoint(ctx, id)
	if err != nil {
		return err
	}
	patched := *ep
	p.apply(&patched)
	if err := p.mergeHeaders(&patched); err != nil {
		return err
	}
	return e.checkChangedExpressions(ctx, &patched, ep)
}

// checkChangedExpressions compiles the expressions that are not stored yet. was is nil for a
// new endpoint. It may wait for the throttle, so it must not run in a transaction.
func (e *Engine) checkChangedExpressions(ctx context.Context, ep, was *surehook.Endpoint) error {
	for _, kind := range expr.Changed(was, ep) {
		if _, err := e.expressions.Try(ctx, kind, ep, nil); err != nil {
			return err
		}
	}
	return nil
}

// checkTransformable rejects a transform where the request's headers describe the body.
func checkTransformable(ep *surehook.Endpoint) error {
	if ep.Transform != "" && (ep.Envelope == surehook.EnvelopeCloudEvents || ep.Envelope.PurpleWolf()) {
		return surehook.Invalid("transform", "cannot be combined with the "+string(ep.Envelope)+" envelope, because it replaces the body")
	}
	return nil
}

// wants is match for one endpoint and a stored event, whose data it loads if needed.
func (e *Engine) wants(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event) (bool, error) {
	if ok := fanout.Wants(ep, ev); !ok || ep.Filter == "" {
		return ok, nil
	}
	return e.passesFilter(ctx, ep, ev)
}

// passesFilter needs only the key of an event without data.
func (e *Engine) passesFilter(ctx context.Context, ep *surehook.Endpoint, ev *surehook.Event) (_ bool, err error) {
	if ev.Data == nil {
		if ev, err = e.store.EventByKey(ctx, ev.Key); surehook.CodeOf(err) == surehook.NotFound {
			return false, nil // removed by retention just now
		} else if err != nil {
			return false, err
		}
	}
	result, err := e.expressions.Evaluate(ctx, expr.Filter, ep, ev)
	return !result.Rejected(), err
}

// wantedKeys returns the keys of the events that the endpoint's filter does not reject.
func (e *Engine) wantedKeys(ctx context.Context, ep *surehook.Endpoint, keys []int64) (wanted []int64, err error) {
	if ep.Filter == "" {
		return keys, nil
	}
	for _, key := range keys {
		if ok, err := e.passesFilter(ctx, ep, &surehook.Event{Key: key}); err != nil {
			return nil, err
		} else if ok {
			wanted = append(wanted, key)
		}
	}
	return wanted, nil
}
