package service

import (
	"context"

	"github.com/surehook/surehook"
)

// withoutResponse returns the part of a result that is saved for an idempotency key. An
// erasure cannot reach a saved result, so it has no text from the receiver.
func (r TestResult) withoutResponse() *TestResult {
	r.Response = ""
	r.ResponseBase64 = nil
	if r.Error == NullString(surehook.Redirect) {
		r.Message = ""
	}
	return &r
}

// repeatTest completes a saved result with the response, if that is still stored.
func (s *Service) repeatTest(ctx context.Context, c *Principal, ep *surehook.Endpoint, saved *TestResult) (*TestResult, error) {
	out := saved.withoutResponse() // an earlier release may have saved it
	a, err := s.storedTest(ctx, c, ep, saved)
	if surehook.CodeOf(err) == surehook.NotFound {
		return out, nil
	}
	if err != nil {
		return nil, err
	}
	view := s.viewAttempt(ctx, c, a)
	out.Message = view.Message
	out.Response = view.Response
	out.ResponseBase64 = view.ResponseBase64
	return out, nil
}

func (s *Service) storedTest(ctx context.Context, c *Principal, ep *surehook.Endpoint, saved *TestResult) (*surehook.Attempt, error) {
	ev, err := s.store.Event(ctx, &ep.Tenant, saved.EventID)
	if err != nil {
		return nil, err
	}
	return s.findAttempt(ctx, c, ev.Key, ep.Key, saved.ID)
}
