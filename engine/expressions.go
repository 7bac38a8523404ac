package engine

import (
	"context"

	"github.com/surehook/surehook"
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
	return e.tester.Preview(ctx, ep, ev)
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
