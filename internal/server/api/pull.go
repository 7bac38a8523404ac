package api

import (
	"context"
	"encoding/json"
	"strconv"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/text/rawjson"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/pull"
)

const eventStream = "text/event-stream"

// PulledView is an event out of an inbox.
type PulledView struct {
	Cursor      string             `json:"cursor" doc:"The cursor that acknowledges this event and all earlier ones."`
	ID          string             `json:"id" doc:"The webhook-id. It is the same each time the event is returned, so use it to detect duplicates."`
	Type        string             `json:"type" doc:"The event's type."`
	WebhookID   string             `json:"webhook_id" doc:"The endpoint's ID."`
	Attempt     int                `json:"attempt" doc:"The attempt number. Greater than 1 if the event was replayed."`
	OccurredAt  apitypes.Timestamp `json:"occurred_at" doc:"When the event occurred."`
	Urgency     string             `json:"urgency,omitempty" doc:"The endpoint's urgency."`
	Sequence    int64              `json:"sequence,omitempty" doc:"The event's position among its owner's events, if it has an owner."`
	TenantID    string             `json:"tenant_id,omitempty" doc:"The event's tenant, at platform and partner endpoints."`
	Headers     map[string]string  `json:"headers,omitempty" doc:"The event's forwarded headers, if an HTTP delivery would have any."`
	ContentType string             `json:"content_type,omitempty" doc:"The content type that a Svix message has set for an endpoint with the svix profile."`
	BodyIsText  bool               `json:"body_is_text,omitempty" doc:"Whether body is a string that holds a Svix message's raw payload, because that is not JSON."`
	Body        any                `json:"body" doc:"The exact body that an HTTP delivery would have, in the endpoint's envelope."`
}

// PullView is a page of an inbox.
type PullView struct {
	Items      []PulledView `json:"items" doc:"The events, in order of arrival."`
	NextCursor string       `json:"next_cursor" doc:"The position after these events. Pass it as cursor to acknowledge them, or as from to read ahead."`
	More       bool         `json:"more" doc:"Whether more events are available now."`
}

// putItem writes an item. Its body stands in it as it is.
func putItem(b []byte, it *engine.PulledEvent) []byte {
	head, err := json.Marshal(PulledView{Cursor: it.Cursor, ID: it.ID, Type: it.Type, WebhookID: it.EndpointID, Attempt: it.Attempt,
		OccurredAt: apitypes.Timestamp(it.OccurredAt), Urgency: it.Urgency, Sequence: it.Sequence, TenantID: it.Tenant, Headers: it.Headers,
		ContentType: it.ContentType, BodyIsText: it.BodyIsText})
	if err != nil {
		return append(b, "null"...) // its fields always marshal
	}
	b = append(b, head[:len(head)-len("null}")]...) // the body is last
	if it.BodyIsText {
		return append(rawjson.AppendString(b, string(it.Body)), '}')
	}
	b = append(b, it.Body...)
	return append(b, '}')
}

func putPage(p engine.PullPage) []byte {
	b := []byte(`{"items":[`)
	for i := range p.Items {
		if i > 0 {
			b = append(b, ',')
		}
		b = putItem(b, &p.Items[i])
	}
	b = append(append(b, `],"next_cursor":"`...), p.Next...)
	return append(strconv.AppendBool(append(b, `","more":`...), p.More), "}\n"...)
}

// StreamHeaders select and resume server-sent events.
type StreamHeaders struct {
	Accept      string `header:"Accept" doc:"Set to text/event-stream for server-sent events. Each message's id is its cursor."`
	LastEventID string `header:"Last-Event-ID" doc:"Acts as cursor for a stream. Clients send it automatically when they reconnect."`
}

func (h StreamHeaders) stream() bool { return strings.Contains(strings.ToLower(h.Accept), eventStream) }

type pullWebhookIn struct {
	pull.WebhookRequest
	StreamHeaders
}

func (s *server) pullWebhook(ctx context.Context, c *access.Principal, in pullWebhookIn) (*huma.StreamResponse, error) {
	in.Stream = in.stream()
	result, err := s.svc.Pull.PullWebhook(ctx, c, in.WebhookRequest)
	return s.pullResponse(result, in.LastEventID), err
}

type pullSessionIn struct {
	pull.SessionRequest
	StreamHeaders
}

func (s *server) pullSession(ctx context.Context, c *access.Principal, in pullSessionIn) (*huma.StreamResponse, error) {
	in.Stream = in.stream()
	result, err := s.svc.Pull.PullSession(ctx, c, in.SessionRequest)
	return s.pullResponse(result, in.LastEventID), err
}

func (s *server) pullResponse(result *pull.Result, lastEventID string) *huma.StreamResponse {
	return &huma.StreamResponse{Body: func(hctx huma.Context) {
		if result.Stream != nil {
			s.streamInbox(hctx, result.Stream, lastEventID)
			return
		}
		body := putPage(result.Page)
		hctx.SetHeader("Content-Type", "application/json")
		hctx.SetHeader("Content-Length", strconv.Itoa(len(body)))
		_, _ = hctx.BodyWriter().Write(body) // the reader may have gone: nothing is acknowledged by that
	}}
}
