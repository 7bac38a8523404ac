package engine

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
)

// SentRequest returns the request of attempt a for its event ev. Later changes to the
// endpoint do not affect the result. It returns nil if the attempt built no request or
// was recorded by a release that did not keep requests.
func SentRequest(a *surehook.Attempt, ev *surehook.Event) *surehook.SentRequest {
	return request.SentRequest(a, ev, nil)
}

// Transformed reports whether the body of attempt a came from a transform.
func Transformed(a *surehook.Attempt) bool { return request.Transformed(a) }

// RequestTransformed reports whether a request transform added to the request of attempt a.
func RequestTransformed(a *surehook.Attempt) bool { return request.Computed(a) }

// SentRequest is like the function of that name, and also rebuilds a transformed body
// if the endpoint's current transform still produces it. It adds the values of a request
// transform that has not changed since the attempt. These are event data, like the body.
func (e *Engine) SentRequest(ctx context.Context, a *surehook.Attempt, ev *surehook.Event) *surehook.SentRequest {
	return e.tester.SentRequest(ctx, a, ev)
}
