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

// SentRequest is like the function of that name, and also rebuilds a transformed body
// if the endpoint's current transform still produces it.
func (e *Engine) SentRequest(ctx context.Context, a *surehook.Attempt, ev *surehook.Event) *surehook.SentRequest {
	sent, ep := SentRequest(a, ev), e.index.Endpoint(a.EndpointKey)
	if sent == nil || ep == nil || ev.Erased || !Transformed(a) {
		return sent
	}
	asSent := *ev
	asSent.Type = sent.EventType
	plan, err := e.expressions.Prepare(ctx, ep, &asSent, false)
	if err != nil {
		return sent
	}
	return request.SentRequest(a, ev, plan.Body)
}
