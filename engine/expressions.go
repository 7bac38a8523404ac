package engine

import (
	"context"

	"github.com/surehook/surehook"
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
