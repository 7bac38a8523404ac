package history

import (
	"cmp"
	"context"
	"fmt"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/idempotency"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

// AttemptView is one request and its outcome.
type AttemptView struct {
	ID             string              `json:"id" doc:"The object's ID."`
	EventID        string              `json:"event_id" doc:"The event's ID."`
	EventType      string              `json:"event_type" doc:"The event's type."`
	TenantID       string              `json:"tenant_id,omitempty" doc:"The event's tenant, if it has one."`
	WebhookID      string              `json:"webhook_id" doc:"The endpoint's ID."`
	Attempt        int                 `json:"attempt" doc:"The attempt's number within its delivery, starting at 1."`
	Status         string              `json:"status" doc:"One of succeeded, failed (a retry follows) or dead (failed with no retry)."`
	HTTPStatus     int                 `json:"http_status" doc:"The response status, or 0 if there was no response."`
	Error          apitypes.NullString `json:"error" doc:"The delivery error code, or null for a success."`
	Message        apitypes.NullString `json:"message" doc:"A description of the failure. It may name the host and a redirect's target, but never a query string."`
	Response       apitypes.NullString `json:"response" doc:"The first 1 KiB of the response body, or 256 bytes for a success. The endpoint's credentials are masked."`
	ResponseBase64 []byte              `json:"response_base64,omitempty" doc:"Replaces response if the body is not valid UTF-8."`
	DurationMS     float64             `json:"duration_ms" doc:"The attempt's duration in milliseconds."`
	Phases         Phases              `json:"phases" doc:"The time spent in each phase, in milliseconds."`
	NextAttemptAt  apitypes.Timestamp  `json:"next_attempt_at" doc:"When the next attempt is due, or null."`
	CreatedAt      apitypes.Timestamp  `json:"created_at" doc:"When the attempt started."`
	Late           bool                `json:"late,omitempty" doc:"Whether the result was recorded too late to affect the delivery."`
	Test           bool                `json:"test,omitempty" doc:"Whether this was a test event."`
}

// Phases are the parts of an attempt's time.
type Phases struct {
	ResolveMS float64 `json:"resolve_ms" doc:"DNS lookup."`
	ConnectMS float64 `json:"connect_ms" doc:"TCP connection."`
	TLSMS     float64 `json:"tls_ms" doc:"TLS handshake."`
	WriteMS   float64 `json:"write_ms" doc:"Sending the request."`
	WaitMS    float64 `json:"wait_ms" doc:"Waiting for the first byte of the response."`
	ReadMS    float64 `json:"read_ms" doc:"Reading the response."`
}

// ViewAttempt returns the parts of an attempt that the caller may see.
func ViewAttempt(ctx context.Context, policy *access.Policy, c *access.Principal, stored *surehook.Attempt) AttemptView {
	a := policy.RedactedAttempt(ctx, c, stored)
	text, binary := apitypes.TextOrBytes(a.Response)
	return AttemptView{ID: a.ID, EventID: a.EventID, EventType: a.EventType, WebhookID: a.EndpointID, Attempt: a.Number, Status: string(a.Status),
		HTTPStatus: a.HTTPStatus, Error: apitypes.NullString(a.Code), Message: apitypes.NullString(a.Error), DurationMS: apitypes.Millis(a.Duration), NextAttemptAt: apitypes.Timestamp(a.NextDue),
		CreatedAt: apitypes.Timestamp(a.CreatedAt), TenantID: a.EventTenant, Late: a.Late, Test: a.Test, Response: apitypes.NullString(text), ResponseBase64: binary,
		Phases: Phases{ResolveMS: apitypes.Millis(a.Phases.Resolve), ConnectMS: apitypes.Millis(a.Phases.Connect), TLSMS: apitypes.Millis(a.Phases.TLS),
			WriteMS: apitypes.Millis(a.Phases.Write), WaitMS: apitypes.Millis(a.Phases.Wait), ReadMS: apitypes.Millis(a.Phases.Read)}}
}

// MaxPendingCount limits a count of one endpoint's pending deliveries.
const MaxPendingCount = 10_000

// DeliveryView is an event at an endpoint.
type DeliveryView struct {
	EventID       string              `json:"event_id" doc:"The event's ID."`
	EventType     string              `json:"event_type" doc:"The event's type."`
	WebhookID     string              `json:"webhook_id" doc:"The endpoint's ID."`
	Status        string              `json:"status" doc:"One of pending, succeeded, dead (failed permanently) or canceled. A delivery that has succeeded stays succeeded."`
	ReplayStatus  string              `json:"replay_status,omitempty" doc:"One of pending, dead or canceled. Present if a delivery that has succeeded was replayed, and the replay has not succeeded. The fields about attempts then describe that replay."`
	Attempts      int                 `json:"attempts" doc:"The number of attempts."`
	NextAttemptAt apitypes.Timestamp  `json:"next_attempt_at" doc:"When the next attempt is due, or null."`
	LastError     apitypes.NullString `json:"last_error" doc:"The error code of the latest attempt."`
	LastStatus    int                 `json:"last_http_status" doc:"The latest attempt's response status, or 0."`
	LastAttemptAt apitypes.Timestamp  `json:"last_attempt_at" doc:"When the latest attempt started."`
	WaitingReason apitypes.NullString `json:"waiting_reason" doc:"Why the delivery or its replay is pending, according to this node. Otherwise null. One of in_flight, ready, scheduled, sequence, pull, paused, held, disabled, breaker, retry_after, rate_limit, concurrency, server_capacity, memory, batch, store, other_node or no_node. More values may be added."`

	CanceledAt *apitypes.Timestamp `json:"canceled_at,omitempty" doc:"When the delivery or its replay was canceled, if it was."`

	WebhookDeleted bool `json:"webhook_deleted,omitempty" doc:"Whether the endpoint has been deleted."`
}

func (s *Service) viewDelivery(d *surehook.DeliveryView) DeliveryView {
	v := DeliveryView{EventID: d.EventID, EventType: d.EventType, WebhookID: d.EndpointID, Status: string(d.Status), Attempts: d.Attempts,
		NextAttemptAt: apitypes.Timestamp(d.NextAttemptAt), LastError: apitypes.NullString(d.LastCode), LastStatus: d.LastStatus, LastAttemptAt: apitypes.Timestamp(d.LastAttemptAt),
		WaitingReason: apitypes.NullString(s.e.WaitingReason(d)), ReplayStatus: string(d.Replay), WebhookDeleted: d.EndpointDeleted}
	if !d.CanceledAt.IsZero() {
		v.CanceledAt = new(apitypes.Timestamp(d.CanceledAt))
	}
	return v
}

// ListDeliveriesRequest is the input of ListDeliveries.
type ListDeliveriesRequest struct {
	paging.Listing
	WebhookID string `query:"webhook_id" required:"true" doc:"Only results for this endpoint."`
	Status    string `query:"status" enum:"pending,succeeded,dead,canceled" default:"pending" doc:"Only results with this status. pending and canceled also match replay_status."`
}

// ListDeliveries lists an endpoint's deliveries.
func (s *Service) ListDeliveries(ctx context.Context, c *access.Principal, in ListDeliveriesRequest) (*paging.List[DeliveryView], error) {
	p, err := s.gate.BeginList(c, operation.ListDeliveries, &in, "deliveries")
	if err != nil {
		return nil, err
	}
	ep, err := s.policy.Endpoint(ctx, c, in.WebhookID)
	if err != nil {
		return nil, err
	}
	read := func(p surehook.Page) ([]surehook.DeliveryView, error) {
		return s.store.ListDeliveries(ctx, surehook.DeliveryFilter{Endpoint: ep.Key, Status: surehook.DeliveryStatus(in.Status)}, p)
	}
	return paging.Sift("deliveries", p, read, func(d surehook.DeliveryView) int64 { return d.EventKey },
		func(d surehook.DeliveryView) (DeliveryView, bool) {
			return s.viewDelivery(&d), c.SeesStatus(d.EventSchedule)
		})
}

// ByDelivery names an event at an endpoint.
type ByDelivery struct {
	apitypes.ByWebhook
	EventID  string `path:"event_id" doc:"The event's ID."`
	TenantID string `query:"tenant_id" doc:"The event's tenant. Needed only if several tenants use the same event ID."`
}

// delivery finds an endpoint and one of its events.
func (s *Service) delivery(ctx context.Context, c *access.Principal, in ByDelivery) (*surehook.Endpoint, *surehook.Event, error) {
	ep, err := s.policy.Endpoint(ctx, c, in.ID)
	if err != nil {
		return nil, nil, err
	}
	ev, err := s.policy.Event(ctx, c, apitypes.ByEvent{ID: in.EventID, TenantID: cmp.Or(ep.Tenant, in.TenantID)})
	return ep, ev, err
}

// GetDelivery returns a delivery.
func (s *Service) GetDelivery(ctx context.Context, c *access.Principal, in ByDelivery) (*DeliveryView, error) {
	if err := s.gate.Begin(c, operation.GetDelivery, &in); err != nil {
		return nil, err
	}
	ep, ev, err := s.delivery(ctx, c, in)
	if err != nil {
		return nil, err
	}
	rows, err := s.store.EventDeliveries(ctx, ev.Key, surehook.Page{Cursor: ep.Key - 1, Limit: 1})
	if err != nil {
		return nil, err
	}
	if len(rows) == 0 || rows[0].EndpointKey != ep.Key {
		return nil, surehook.Errorf(surehook.NotFound, "the event has no delivery to this endpoint")
	}
	return new(s.viewDelivery(&rows[0])), nil
}

// ReplayDeliveryRequest is the input of ReplayDelivery.
type ReplayDeliveryRequest struct {
	ByDelivery
	apitypes.Idempotency
}

// ReplayDelivery retries or replays a delivery.
func (s *Service) ReplayDelivery(ctx context.Context, c *access.Principal, in ReplayDeliveryRequest) (*Queued, error) {
	if err := s.gate.Begin(c, operation.ReplayDelivery, &in); err != nil {
		return nil, err
	}
	ep, ev, err := s.delivery(ctx, c, in.ByDelivery)
	if err == nil {
		err = s.policy.PermitTypes(ctx, c, []string{ev.Type})
	}
	if err != nil {
		return nil, err
	}
	replay := func() (*Queued, error) {
		r, err := s.e.ReplayEvents(ctx, engine.EventReplay{Endpoint: ep.ID, Keys: []int64{ev.Key}, Path: func(int) string { return "event_id" }}, c.Actor())
		if err != nil {
			return nil, err
		}
		if r.Filtered > 0 {
			return nil, surehook.Invalid("event_id", "is an event that does not match the endpoint's filter")
		}
		return queued(r), nil
	}
	return idempotency.Do(ctx, s.saved, c, fmt.Sprintf("replayDelivery:%s:%d", ep.ID, ev.Key), in.IdempotencyKey, nil, func() (*Queued, error) {
		return singleRetry{s, c, ep, ev.Key}.run(ctx, replay)
	})
}
