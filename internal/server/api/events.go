package api

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/server/httperror"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
)

// EventInput is an event to publish.
type EventInput struct {
	ID         string          `json:"id,omitempty" maxLength:"200" doc:"The event ID, sent as webhook-id. Up to 200 letters, digits, underscores, colons and hyphens. Generated if omitted. A JSON integer is accepted as its decimal text. Publishing the same ID again within a tenant creates no new event."`
	Type       string          `json:"type" maxLength:"128" doc:"The event type: dot-separated names made of letters, digits and the characters - _ / and :. It does not have to be in the catalog." example:"order.paid"`
	Data       json.RawMessage `json:"data" doc:"The payload: any JSON value up to 9990 levels deep. It is delivered byte for byte."`
	TenantID   string          `json:"tenant_id,omitempty" doc:"The event's tenant. Defaults to the API key's tenant. A JSON integer is accepted as its decimal text."`
	Platform   bool            `json:"platform,omitempty" doc:"Confirms that the event has no tenant. Without it, such an event is refused if it would reach nobody while a tenant's endpoint subscribes to its type. It needs a platform key."`
	IdentityID string          `json:"identity_id,omitempty" doc:"The user or account that the event is about, for filtering and erasure. A JSON integer is accepted as its decimal text."`
	Owner      string          `json:"owner,omitempty" doc:"The ordered sequence that the event belongs to. Defaults to identity_id. A JSON integer is accepted as its decimal text."`
	Subjects   []string        `json:"subjects,omitempty" maxItems:"16" doc:"The resources that the event is about, for filtering."`
	WebhookIDs []string        `json:"webhook_ids,omitempty" minItems:"1" maxItems:"20" doc:"The IDs or uids of the only endpoints that can get the event, also in a replay. They must belong to the event's tenant, or to the platform if it has none. Their states and filters still apply."`
	OccurredAt *time.Time      `json:"occurred_at,omitempty" doc:"When the event occurred, in RFC 3339 format. Defaults to now."`
	DeliverAt  *time.Time      `json:"deliver_at,omitempty" doc:"When to deliver the event, at most 30 days ahead. A past time means now. A scheduled event has no sequence, and is not ordered."`

	Headers map[string]string `json:"headers,omitempty" doc:"Headers to send with each request for this event: up to 32, with 8 KiB of names and values. Credentials, signatures and reserved names are refused. The endpoint's and its profile's headers take precedence."`

	Traceparent string `json:"traceparent,omitempty" doc:"The event's W3C trace context, which takes precedence over the request's traceparent header. An invalid value is ignored."`
}

// BatchInput is up to a thousand events.
type BatchInput struct {
	Events []EventInput `json:"events" maxItems:"1000" doc:"The events. Each is accepted or rejected separately, and the accepted events are stored in one transaction."`
}

// Receipt tells what became of an event.
type Receipt struct {
	ID         string `json:"id" doc:"The event's ID."`
	Duplicate  bool   `json:"duplicate" doc:"Whether an event with the same ID and content already existed."`
	Deliveries int    `json:"deliveries" doc:"The number of endpoints visible to the API key that will receive the event. It is 0 for a duplicate, or while earlier events of the same owner are still enqueued."`

	DeliverAt *apitypes.Timestamp `json:"deliver_at,omitempty" doc:"For a duplicate of a scheduled event, the stored delivery time, which a repeat does not change."`
	Status    string              `json:"status,omitempty" enum:"scheduled,canceled" doc:"For a duplicate, present while the stored event waits for deliver_at, or if it was canceled."`
}

// BatchResult is a receipt, or why the event was refused.
type BatchResult struct {
	ID         string      `json:"id,omitempty" doc:"The event's ID."`
	Duplicate  bool        `json:"duplicate,omitempty" doc:"Whether the event already existed."`
	Deliveries int         `json:"deliveries,omitempty" doc:"The number of endpoints that will receive the event."`
	Error      *BatchError `json:"error,omitempty" doc:"Why the event was rejected. If present, it is the only field."`

	DeliverAt *apitypes.Timestamp `json:"deliver_at,omitempty" doc:"For a duplicate of a scheduled event, the stored delivery time, which a repeat does not change."`
	Status    string              `json:"status,omitempty" enum:"scheduled,canceled" doc:"For a duplicate, present while the stored event waits for deliver_at, or if it was canceled."`
}

// BatchOutput is what became of a batch.
type BatchOutput struct {
	Results []BatchResult `json:"results" doc:"One result for each event, in request order."`
}

// BatchError is one event's refusal.
type BatchError struct {
	Code    surehook.ErrorCode        `json:"code" doc:"The error code."`
	Message string                    `json:"message" doc:"A human-readable message."`
	Errors  []surehook.FieldError     `json:"errors,omitempty" doc:"The invalid fields."`
	Details *httperror.ProblemDetails `json:"details,omitempty" doc:"Additional information."`
}

// rawOut is an answer whose bytes are ready.
type rawOut struct {
	ContentType string `header:"Content-Type"`
	Body        []byte
}

// getEvent writes its answer by hand: encoding/json would compact the data.
func (s *server) getEvent(ctx context.Context, c *access.Principal, in apitypes.ByEvent) (*rawOut, error) {
	ev, err := s.svc.History.GetEvent(ctx, c, in)
	if err != nil {
		return nil, err
	}
	data := ev.Data
	ev.Data = nil
	body, err := json.Marshal(ev)
	if err == nil && len(data) > 0 {
		body = slices.Concat(body[:len(body)-1], []byte(`,"data":`), data, []byte{'}'})
	}
	return &rawOut{ContentType: "application/json", Body: body}, err
}
