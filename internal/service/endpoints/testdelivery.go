package endpoints

import (
	"context"
	"encoding/json"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/history"
	"github.com/surehook/surehook/internal/service/idempotency"
	"github.com/surehook/surehook/internal/service/operation"
)

// TestInput chooses the content of a test delivery.
type TestInput struct {
	Type string          `json:"type,omitempty" doc:"The event type to send. Default: webhook.test."`
	Data json.RawMessage `json:"data,omitempty" doc:"Any JSON value. Default: the type's example in the catalog, which is generated from its schema if none is stored, or else {\"message\":\"hello\"}."`

	Headers map[string]string `json:"headers,omitzero" required:"false" doc:"Headers to forward, as in a published event. Default: the type's example_headers."`
}

func (in *TestInput) isEmpty() bool { return in.Type == "" && in.Data == nil && in.Headers == nil }

// TestResult is the attempt that a test delivery made.
type TestResult struct {
	history.AttemptView
	Skipped *SkippedView `json:"skipped,omitempty" doc:"Present if the test enabled the endpoint and its outage left events undelivered."`
	Warning string       `json:"warning,omitempty" doc:"Present if the test succeeded, but could not confirm that events will arrive."`
}

// TestWebhookRequest is the input of TestWebhook.
type TestWebhookRequest struct {
	apitypes.ByWebhook
	apitypes.Idempotency
	Body *TestInput
}

// TestWebhook sends a test event.
func (s *Service) TestWebhook(ctx context.Context, c *access.Principal, in TestWebhookRequest) (*TestResult, error) {
	ep, err := s.gate.BeginWebhook(ctx, c, operation.TestWebhook, &in, in.ID)
	if err != nil {
		return nil, err
	}
	var event engine.TestEvent
	var request any // nil for both an absent and an empty body
	if b := in.Body; b != nil && !b.isEmpty() {
		event, request = engine.TestEvent{Type: b.Type, Data: b.Data, Headers: b.Headers}, b
	}
	if err := c.RequireIf(surehook.IsOperational(event.Type), access.FeatureOperationalEvents); err != nil {
		return nil, err
	}
	if err := s.policy.PermitTest(ctx, c, ep, event); err != nil {
		return nil, err
	}
	hidden, err := s.policy.HidesType(ctx, c, event.Type)
	if err != nil {
		return nil, err
	}
	var types []string
	if !hidden { // a refusal would reveal the type, and the test has none of its content
		types = append(types, event.Type)
	}
	untested := endpointstate.Of(ep).Has(endpointstate.Untested)
	if untested { // a passing test enables it
		types = append(types, ep.EventTypes...)
	}
	if err := s.policy.PermitTypes(ctx, c, types); err != nil {
		return nil, err
	}
	var first *TestResult
	saved, err := idempotency.Do(ctx, s.saved, c, "testWebhook:"+in.ID, in.IdempotencyKey, request, func() (*TestResult, error) {
		if err := s.completeTest(ctx, c, &event, hidden); err != nil {
			return nil, err
		}
		a, err := s.e.SendTest(ctx, in.ID, event, c.Actor())
		if err != nil {
			return nil, err
		}
		a.EventPartner = c.Partner() // the caller has just created the event
		result := TestResult{AttemptView: history.ViewAttempt(ctx, s.policy, c, a)}
		if a.Status == surehook.AttemptSucceeded {
			result.Warning = a.Error
		}
		if untested && a.Status == surehook.AttemptSucceeded {
			result.Skipped = s.reportSkipped(ctx, c, ep.ID)
		}
		first = &result
		return result.withoutResponse(), nil
	})
	if err != nil {
		return nil, err
	}
	if first != nil {
		return first, nil
	}
	return s.repeatTest(ctx, c, ep, saved)
}

// completeTest sets the content that the engine would otherwise take from the stored type, which
// has more than the caller may see. A hidden type gets the content of an unknown one.
func (s *Service) completeTest(ctx context.Context, c *access.Principal, event *engine.TestEvent, hidden bool) (err error) {
	if hidden {
		if event.Data == nil {
			event.Data = []byte(accept.DefaultTestData)
		}
		if event.Headers == nil {
			event.Headers = map[string]string{}
		}
	}
	if event.Data == nil {
		event.Data, err = s.types.TestData(ctx, event.Type, c.IsPlatform())
	}
	return err
}

// withoutResponse returns the part of a result that is saved for an idempotency key. An
// erasure cannot reach a saved result, so it has no text from the receiver.
func (r TestResult) withoutResponse() *TestResult {
	r.Response = ""
	r.ResponseBase64 = nil
	if r.Error == apitypes.NullString(surehook.Redirect) {
		r.Message = ""
	}
	return &r
}

// repeatTest completes a saved result with the response, if that is still stored.
func (s *Service) repeatTest(ctx context.Context, c *access.Principal, ep *surehook.Endpoint, saved *TestResult) (*TestResult, error) {
	out := saved.withoutResponse() // an earlier release may have saved it
	a, err := s.storedTest(ctx, c, ep, saved)
	if surehook.CodeOf(err) == surehook.NotFound {
		return out, nil
	}
	if err != nil {
		return nil, err
	}
	view := history.ViewAttempt(ctx, s.policy, c, a)
	out.Message = view.Message
	out.Response = view.Response
	out.ResponseBase64 = view.ResponseBase64
	return out, nil
}

func (s *Service) storedTest(ctx context.Context, c *access.Principal, ep *surehook.Endpoint, saved *TestResult) (*surehook.Attempt, error) {
	ev, err := s.store.Event(ctx, &ep.Tenant, saved.EventID)
	if err != nil {
		return nil, err
	}
	return s.policy.Attempt(ctx, c, ev.Key, ep.Key, saved.ID)
}
