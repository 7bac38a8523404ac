package history

import (
	"cmp"
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/attemptlog"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/wire"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

// AttemptDetail is an attempt with its request and response.
type AttemptDetail struct {
	AttemptView
	HTTPRequest  *AttemptRequest  `json:"http_request,omitempty" doc:"The request, with the endpoint's settings at the time of the attempt. Absent if no request was built or version 0.1.0 recorded the attempt."`
	HTTPResponse *AttemptResponse `json:"http_response,omitempty" doc:"The response. Absent if the receiver did not respond."`
}

// Header is one HTTP header field.
type Header struct {
	Name  string `json:"name" doc:"The header's name."`
	Value string `json:"value" doc:"The header's value."`
}

// AttemptRequest is the request of an attempt.
type AttemptRequest struct {
	Method          string   `json:"method" doc:"The HTTP method."`
	URL             string   `json:"url" doc:"The URL. Its query and token-like path segments are replaced with [hidden]."`
	Headers         []Header `json:"headers" doc:"The headers, except Host and Content-Length. The signature and the values of custom headers other than Content-Type are replaced with [hidden]. The event's forwarded headers are absent if its data is erased or forbidden, or computed_unavailable is set."`
	Body            string   `json:"body" doc:"The exact body. Empty if body_unavailable is set."`
	BodyBase64      []byte   `json:"body_base64,omitempty" doc:"Replaces body if it is not valid UTF-8."`
	BodyUnavailable string   `json:"body_unavailable,omitempty" doc:"Why the body is missing: erased, forbidden (the event type requires a permission that the API key lacks, or the body or request was transformed and the key lacks webhooks:manage) or changed (the exact bytes cannot be reproduced)."`

	ComputedUnavailable string `json:"computed_unavailable,omitempty" doc:"Why url and headers lack the values that a request transform added: erased, forbidden, or changed (the endpoint no longer has that expression)."`

	Batch *AttemptBatch `json:"batch,omitempty" doc:"Set if the request was a batch. Its body then has only this attempt's event."`

	Destination string `json:"destination,omitempty" enum:"sqs,s3,eventbridge" doc:"Set if the request carried a message to an AWS service. The body is then the message's, and the headers are the values that traveled beside it."`

	Recipe *wire.Recipe `json:"-"` // for a command that repeats the request; nil if its format is unknown
}

// AttemptBatch describes the batch that an event was sent in.
type AttemptBatch struct {
	Size     int    `json:"size" doc:"The number of events in the batch."`
	SingleID string `json:"single_id" doc:"The webhook-id of a batch that has only this event."`
}

// AttemptResponse is the recorded part of a receiver's response.
type AttemptResponse struct {
	Status           int      `json:"status" doc:"The HTTP status."`
	Headers          []Header `json:"headers" doc:"The headers, with names in lower case and credentials replaced with [hidden]. Successes omit Date, Content-Length and connection headers."`
	HeadersTruncated bool     `json:"headers_truncated" doc:"Whether headers were dropped to stay within 1 KiB, or 256 bytes for a success."`
	Body             string   `json:"body" doc:"The first 1 KiB of the body, or 256 bytes for a success. The endpoint's credentials are replaced with [hidden]."`
	BodyBase64       []byte   `json:"body_base64,omitempty" doc:"Replaces body if it is not valid UTF-8."`
	BodyTruncated    bool     `json:"body_truncated" doc:"Whether the body is incomplete."`
	BodyUnavailable  string   `json:"body_unavailable,omitempty" doc:"Why the body and headers are missing: erased, forbidden, or batch (the response could quote other events)."`
}

// GetAttemptRequest is the input of GetAttempt.
type GetAttemptRequest struct {
	apitypes.ByEvent
	AttemptID string `path:"attempt_id" doc:"The attempt's ID."`
	WebhookID string `query:"webhook_id" doc:"The attempt's endpoint. Speeds up the request if the event was sent to many endpoints."`
}

// GetAttempt returns an attempt.
func (s *Service) GetAttempt(ctx context.Context, c *access.Principal, in GetAttemptRequest) (*AttemptDetail, error) {
	if err := s.gate.Begin(c, operation.GetAttempt, &in); err != nil {
		return nil, err
	}
	ep, err := s.policy.EndpointFilter(ctx, c, in.WebhookID)
	if err != nil {
		return nil, err
	}
	in.TenantID = cmp.Or(in.TenantID, ep.Tenant)
	ev, err := s.policy.Event(ctx, c, in.ByEvent)
	if err != nil {
		return nil, err
	}
	a, err := s.policy.Attempt(ctx, c, ev.Key, ep.Key, in.AttemptID)
	if err != nil {
		return nil, err
	}
	access.DescribeEvent(a, ev)
	withheld, err := s.policy.BodiesWithheld(ctx, c, a)
	if err != nil {
		return nil, err
	}
	view := ViewAttempt(ctx, s.policy, c, a)
	var sent *surehook.SentRequest
	if withheld == "" && ev.Damaged == "" {
		sent = s.e.SentRequest(ctx, a, ev)
	} else {
		withoutData := *ev
		withoutData.Erased = true // which also leaves out its headers and the values of a request transform
		sent = s.e.SentRequest(ctx, a, &withoutData)
	}
	request := ViewRequest(sent, withheld)
	if request != nil {
		request.Recipe = s.parts.RequestRecipe(ctx, a, ev, sent)
	}
	if sent != nil && sent.BatchSize > 1 {
		withheld = cmp.Or(withheld, "batch")
	}
	return &AttemptDetail{view, request, viewResponse(new(s.policy.VisibleAttempt(ctx, c, a)), &view, withheld)}, nil
}

// ViewRequest returns the view of a request, or nil if there is none. Unless withheld is empty,
// it is the reason for which the view has no body.
func ViewRequest(sent *surehook.SentRequest, withheld string) *AttemptRequest {
	if sent == nil {
		return nil
	}
	v := &AttemptRequest{Method: sent.Method, URL: sent.URL, BodyUnavailable: withheld, Destination: string(sent.Destination)}
	for _, h := range sent.Headers {
		v.Headers = append(v.Headers, Header(h))
	}
	if sent.BatchSize > 0 {
		v.Batch = &AttemptBatch{Size: sent.BatchSize, SingleID: sent.SingleID}
	}
	if sent.Incomplete {
		v.ComputedUnavailable = cmp.Or(withheld, "changed")
	}
	if sent.Body == nil {
		v.BodyUnavailable = cmp.Or(withheld, "changed")
	} else if withheld == "" {
		v.Body, v.BodyBase64 = apitypes.TextOrBytes(sent.Body)
	}
	return v
}

func viewResponse(a *surehook.Attempt, view *AttemptView, withheld string) *AttemptResponse {
	if a.HTTPStatus == 0 {
		return nil
	}
	recorded := attemptlog.Recorded(a)
	v := &AttemptResponse{Status: a.HTTPStatus, Headers: []Header{}, HeadersTruncated: recorded.HeadersTruncated,
		Body: string(view.Response), BodyBase64: view.ResponseBase64, BodyTruncated: recorded.BodyTruncated, BodyUnavailable: withheld}
	for name, value := range recorded.Fields {
		v.Headers = append(v.Headers, Header{name, value})
	}
	return v
}

// ListWebhookAttemptsRequest is the input of ListWebhookAttempts.
type ListWebhookAttemptsRequest struct {
	apitypes.ByWebhook
	paging.Listing
	Outcome    string    `query:"outcome" enum:"succeeded,failed" doc:"Only successful or only unsuccessful attempts. failed includes the status dead."`
	Status     string    `query:"status" enum:"succeeded,failed,dead" doc:"Only attempts with this status."`
	Error      string    `query:"error" maxLength:"64" doc:"Only attempts with this delivery error code, such as timeout."`
	HTTPStatus int       `query:"http_status" minimum:"100" maximum:"999" doc:"Only attempts with this response status."`
	EventType  string    `query:"event_type" maxLength:"130" doc:"Only attempts for this event type. To match a prefix, put * after a dot, slash or colon."`
	EventID    string    `query:"event_id" maxLength:"256" doc:"Only attempts for this event."`
	TenantID   string    `query:"tenant_id" doc:"The tenant of event_id. Needed only if several tenants use the same event ID."`
	Since      time.Time `query:"since" doc:"Only attempts that started at or after this time."`
	Until      time.Time `query:"until" doc:"Only attempts that started before this time."`
}

// ListWebhookAttempts lists an endpoint's attempts.
func (s *Service) ListWebhookAttempts(ctx context.Context, c *access.Principal, in ListWebhookAttemptsRequest) (*paging.List[AttemptView], error) {
	p, err := s.gate.BeginList(c, operation.ListAttempts, &in, "attempts")
	if err != nil {
		return nil, err
	}
	ep, err := s.policy.Endpoint(ctx, c, in.ID)
	if err != nil {
		return nil, err
	}
	rows, resume, err := s.searchAttempts(ctx, c, ep, &in, p)
	if err != nil {
		return nil, err
	}
	out := paging.NewList("attempts", p, rows, func(a surehook.Attempt) int64 { return a.Key },
		func(a surehook.Attempt) (AttemptView, bool) {
			return ViewAttempt(ctx, s.policy, c, &a), c.SeesStatus(a.EventSchedule)
		})
	return out.ResumeAt("attempts", resume), nil
}

func (s *Service) searchAttempts(ctx context.Context, c *access.Principal, ep *surehook.Endpoint, in *ListWebhookAttemptsRequest, p surehook.Page) (rows []surehook.Attempt, resume int64, err error) {
	f := attemptlog.Filter{Endpoint: ep.Key, EventType: in.EventType, Status: surehook.AttemptStatus(in.Status),
		Outcome: surehook.AttemptStatus(in.Outcome), Code: surehook.Code(in.Error), HTTPStatus: in.HTTPStatus, Since: in.Since, Until: in.Until}
	if in.EventType != "" && in.EventType != "*" && !accept.ValidTypePattern(in.EventType) {
		return nil, 0, surehook.Invalid("event_type", "must be an event type, or a prefix such as order.*")
	}
	if !in.Until.IsZero() && in.Until.Before(in.Since) {
		return nil, 0, surehook.Invalid("until", "must be after since")
	}
	if in.EventID != "" {
		ev, err := s.policy.Event(ctx, c, apitypes.ByEvent{ID: in.EventID, TenantID: cmp.Or(ep.Tenant, in.TenantID)})
		if err != nil {
			return nil, 0, storage.IgnoreNotFound(err)
		}
		f.Event = ev.Key
	}
	return paging.SearchInSteps(p, s.scanLimit, func(p surehook.Page, n int) ([]surehook.Attempt, int64, error) {
		return s.store.SearchAttempts(ctx, f, p, n)
	})
}
