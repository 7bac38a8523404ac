package client

import (
	"context"
	"encoding/json"
	"iter"
	"net/http"
)

// Source is the status of a broker subscription, an outbox table or an inbound webhook on all nodes.
type Source struct {
	Name          string       `json:"name"`
	Type          string       `json:"type"` // webhook, kafka, rabbitmq, sqs or outbox
	TenantID      *string      `json:"tenant_id"`
	State         string       `json:"state"`      // connecting, running, disconnected, blocked or stopped
	LastError     *string      `json:"last_error"` // it remains after the source recovers
	LastErrorAt   *string      `json:"last_error_at"`
	Warning       *string      `json:"warning"`
	Accepted      int64        `json:"accepted"`
	Duplicate     int64        `json:"duplicate"`
	Refused       int64        `json:"refused"`
	Skipped       int64        `json:"skipped"` // the transform returned null
	Lag           *int64       `json:"lag"`     // messages waiting in the broker; nil if unknown
	LastMessageAt *string      `json:"last_message_at"`
	Nodes         []SourceNode `json:"nodes"`

	// Only an outbox source has these. They are nil if unknown.
	LagSeconds  *int64 `json:"lag_seconds"`  // how long the first waiting row has waited
	RefusedRows *int64 `json:"refused_rows"` // rows that have an error now
}

// SourceNode is a source's state on one node.
type SourceNode struct {
	Name  *string `json:"name"`
	Here  bool    `json:"here"` // it served the request
	State string  `json:"state"`
}

// SourceRefusal is a message that could not become an event.
type SourceRefusal struct {
	Position  string  `json:"position"`
	Reason    string  `json:"reason"`
	Body      *string `json:"body"`   // the start of the message; nil without the admin permission
	Base64    bool    `json:"base64"` // Body is in base64, because the message is not text
	Truncated bool    `json:"truncated"`
	Size      int64   `json:"size"` // of the whole message
	CreatedAt string  `json:"created_at"`
	ID        string  `json:"id"`
	Whole     bool    `json:"whole"` // it can be previewed and reprocessed
}

// Sources lists the sources of all nodes, by name. It requires a platform key.
func (c *Client) Sources(ctx context.Context) ([]Source, error) {
	out, err := get[page[Source]](ctx, c, "/v1/sources", nil)
	return out.Items, err
}

// SourceRefusals lists a source's bad messages, newest first. It requires a platform key.
func (c *Client) SourceRefusals(ctx context.Context, name string, p Page) iter.Seq2[SourceRefusal, error] {
	return pages[SourceRefusal](ctx, c, "/v1/sources/"+seg(name)+"/refusals", nil, p)
}

// SourcePreviewInput selects the settings and the message of PreviewSource. Set either RefusalID or Message.
type SourcePreviewInput struct {
	Source    string         `json:"source,omitempty"`    // empty: a source that does not exist yet
	Transform string         `json:"transform,omitempty"` // instead of the source's
	TenantID  string         `json:"tenant_id,omitempty"` // instead of the source's
	RefusalID string         `json:"refusal_id,omitempty"`
	Message   *SampleMessage `json:"message,omitempty"`
}

// SampleMessage is a broker's message or a webhook that exists only for a preview.
type SampleMessage struct {
	Body    string            `json:"body,omitempty"`
	Base64  bool              `json:"base64,omitempty"` // Body is in base64
	Key     string            `json:"key,omitempty"`
	Headers map[string]string `json:"headers,omitempty"`
	Query   string            `json:"query,omitempty"` // of a webhook's URL, such as order=17&step=paid
}

// SourcePreview is what a source would do with a message.
type SourcePreview struct {
	Result string          `json:"result"`          // accepted, skipped or refused
	Reason *string         `json:"reason"`          // of a refusal
	Event  *PreviewedEvent `json:"event,omitempty"` // the first, if there are several

	// Events has all of them if there are several, and is nil otherwise. It is a pointer so
	// that SourcePreview stays comparable.
	Events *[]PreviewedEvent `json:"events,omitempty"`
}

// PreviewedEvent is an event that was not stored.
type PreviewedEvent struct {
	ID         *string         `json:"id"` // nil if it would come from the broker
	Type       string          `json:"type"`
	TenantID   *string         `json:"tenant_id"`
	IdentityID *string         `json:"identity_id"`
	Owner      *string         `json:"owner"`
	Subjects   []string        `json:"subjects"`
	OccurredAt *string         `json:"occurred_at"`
	DeliverAt  *string         `json:"deliver_at"`
	Data       json.RawMessage `json:"data"`

	Headers    map[string]string `json:"headers,omitempty"`     // forwarded to endpoints
	WebhookIDs []string          `json:"webhook_ids,omitempty"` // the only endpoints that would get it
}

// PreviewSource decodes and validates a message as a source does, and stores nothing. It requires an admin key.
func (c *Client) PreviewSource(ctx context.Context, in SourcePreviewInput) (SourcePreview, error) {
	return send[SourcePreview](ctx, c, http.MethodPost, "/v1/sources/preview", in)
}

// ReprocessResult says what became of a source's refused messages.
type ReprocessResult struct {
	Accepted  int64              `json:"accepted"`
	Duplicate int64              `json:"duplicate"`
	Skipped   int64              `json:"skipped"`
	Remaining []RemainingRefusal `json:"remaining"` // these stay in the list

	Erased int64 `json:"erased"` // events that were dropped, because their tenants have been erased

	Retried int64 `json:"retried"` // rows of an outbox table that will be read again; the other counts are then 0
}

// RemainingRefusal is a message that reprocessing did not turn into an event.
type RemainingRefusal struct {
	ID       string `json:"id"`
	Position string `json:"position"`
	Reason   string `json:"reason"`
}

// ReprocessRefusals runs the refusals with the given IDs, or all of them, through the source's
// current settings. Repeating it creates no second event. It requires an admin key.
func (c *Client) ReprocessRefusals(ctx context.Context, name string, ids ...string) (ReprocessResult, error) {
	in := struct {
		IDs []string `json:"ids,omitempty"`
	}{ids}
	return send[ReprocessResult](ctx, c, http.MethodPost, "/v1/sources/"+seg(name)+"/reprocess", in)
}

// DiscardRefusalsInput selects the messages of DiscardRefusals. Set exactly one field.
type DiscardRefusalsInput struct {
	IDs []string `json:"ids,omitempty"`
	All bool     `json:"all,omitempty"`
}

// DiscardRefusalsResult says how many refused messages were deleted.
type DiscardRefusalsResult struct {
	Discarded int64 `json:"discarded"`
}

// DiscardRefusals deletes refused messages of a source for good. It requires an admin key.
func (c *Client) DiscardRefusals(ctx context.Context, name string, in DiscardRefusalsInput) (DiscardRefusalsResult, error) {
	return send[DiscardRefusalsResult](ctx, c, http.MethodPost, "/v1/sources/"+seg(name)+"/discard", in)
}

// TakeOverSource makes the server's store the reader of an outbox source's table, although it has
// seen another installation read it. Stop that installation first. It requires an admin key.
func (c *Client) TakeOverSource(ctx context.Context, name string) error {
	_, err := send[struct{}](ctx, c, http.MethodPost, "/v1/sources/"+seg(name)+"/take-over", nil)
	return err
}

// RetireSource removes a source that no node runs from the list, and ends its problem. The
// source returns if a node runs it again. It requires an admin key.
func (c *Client) RetireSource(ctx context.Context, name string) error {
	_, err := send[struct{}](ctx, c, http.MethodPost, "/v1/sources/"+seg(name)+"/retire", nil)
	return err
}
