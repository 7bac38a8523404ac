package client

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"time"
	"unicode/utf8"

	"github.com/oklog/ulid/v2"
)

// Event is an event to publish, or one that was read. Data is sent and given
// byte for byte.
type Event struct {
	ID         string          `json:"id,omitempty"`
	Type       string          `json:"type"`
	TenantID   string          `json:"tenant_id,omitempty"`
	IdentityID string          `json:"identity_id,omitempty"`
	Owner      string          `json:"owner,omitempty"`
	Sequence   int64           `json:"sequence,omitempty"` // place among the owner's events; read only
	Subjects   []string        `json:"subjects,omitempty"`
	OccurredAt string          `json:"occurred_at,omitempty"` // RFC 3339
	CreatedAt  string          `json:"created_at,omitempty"`  // read only
	Erased     bool            `json:"erased,omitempty"`      // its data was erased; read only
	Deliveries *Fate           `json:"deliveries,omitempty"`  // in listings
	Data       json.RawMessage `json:"data,omitempty"`

	// OtherTenants also have an event with this ID. It is read only, and absent in listings.
	OtherTenants []string `json:"other_tenants,omitempty"`

	DeliverAt  string `json:"deliver_at,omitempty"`  // RFC 3339, at most 30 days ahead; a past time means now
	Status     string `json:"status,omitempty"`      // scheduled, canceled or empty; read only
	CanceledAt string `json:"canceled_at,omitempty"` // read only

	// Headers are sent with each request for this event. They are absent in listings.
	Headers map[string]string `json:"headers,omitempty"`

	// WebhookIDs, unless nil, has the IDs or uids of the only endpoints that can get the event: 1 to 20 of its tenant's.
	WebhookIDs []string `json:"webhook_ids,omitzero"`

	// Platform confirms that the event has no tenant. Without it, such an event is refused if it would
	// reach nobody while a tenant's endpoint subscribes to its type. The server never returns it.
	Platform bool `json:"platform,omitempty"`

	// Traceparent is the event's W3C trace context. The server ignores an invalid value, and never returns one.
	Traceparent string `json:"traceparent,omitempty"`

	// These fields are read only.
	Alias           string          `json:"alias,omitempty"`            // the webhook-id at partner and platform endpoints, if another tenant used ID first
	CloudEvent      json.RawMessage `json:"cloudevent,omitempty"`       // a CloudEvent's attributes; absent in listings
	UID             string          `json:"uid,omitempty"`              // the eventId of a message from the Svix API
	Tags            []string        `json:"tags,omitempty"`             // the tags of a message from the Svix API
	DataUnavailable string          `json:"data_unavailable,omitempty"` // forbidden, if the key lacks the permission that the type requires
}

// Fate is what became of an event: its deliveries by status, each counted up to 100.
type Fate struct {
	Pending   int  `json:"pending"`
	Succeeded int  `json:"succeeded"`
	Dead      int  `json:"dead"`
	More      bool `json:"more,omitempty"` // there are over 100 of one status
	// Disabled counts the subscribed endpoints that got no delivery, and were disabled at the time.
	Disabled int `json:"disabled,omitempty"`
	Canceled int `json:"canceled,omitempty"`
	// Replaying counts the succeeded deliveries that have a pending replay.
	Replaying int `json:"replaying,omitempty"`
}

// Receipt tells what became of an event.
type Receipt struct {
	ID         string `json:"id"`
	Duplicate  bool   `json:"duplicate"`
	Deliveries int    `json:"deliveries"`

	// For a duplicate, these describe the stored event, as in Event.
	DeliverAt string `json:"deliver_at,omitempty"`
	Status    string `json:"status,omitempty"`
}

// BatchResult is a receipt, or why the event was refused.
type BatchResult struct {
	Receipt
	Error *BatchError `json:"error,omitempty"`
}

// BatchError says why one event of a batch was refused.
type BatchError struct {
	Code    string       `json:"code"`
	Message string       `json:"message"`
	Errors  []FieldError `json:"errors,omitempty"`
	Details Details      `json:"details,omitzero"`
}

// newID makes an id, so that a repeat after a lost answer is recognised.
func newID() string { return "evt_" + ulid.MustNew(ulid.Now(), rand.Reader).String() }

// checkPublishable refuses a canceled event that was read from a server. Publishing drops
// the read-only fields, so the copy would be delivered. It also refuses other
// fields that would be lost, unless the event is such a copy.
func (e Event) checkPublishable() error {
	if e.Status == "canceled" || e.CanceledAt != "" {
		return errors.New("the event was canceled; remove status and canceled_at to publish it anyway")
	}
	for _, value := range e.Headers {
		if !utf8.ValidString(value) { // encoding/json would replace the invalid bytes
			return errors.New("headers must be valid UTF-8")
		}
	}
	if e.CreatedAt != "" {
		return nil
	}
	switch {
	case e.UID != "", len(e.Tags) > 0:
		return errors.New("uid and tags cannot be published: only the Svix API sets them")
	case e.Alias != "", len(e.CloudEvent) > 0, e.DataUnavailable != "":
		return errors.New("alias, cloudevent and data_unavailable cannot be published: the server sets them")
	}
	return nil
}

// encode writes an event with its data untouched: encoding/json would compact
// and escape it.
func (e Event) encode() ([]byte, error) {
	if err := e.checkPublishable(); err != nil {
		return nil, err
	}
	data := e.Data
	e.Data, e.CreatedAt, e.Sequence, e.Erased, e.Deliveries = nil, "", 0, false, nil
	e.Status = ""
	e.OtherTenants = nil
	e.Alias = ""
	e.CloudEvent = nil
	e.UID = ""
	e.Tags = nil
	e.DataUnavailable = ""
	return withData(e, data)
}

// withData encodes a struct, and adds data to it byte for byte.
func withData(fields any, data json.RawMessage) ([]byte, error) {
	if len(bytes.TrimSpace(data)) == 0 {
		return nil, errors.New("event data is required; it can be any JSON value")
	}
	head, err := encode(fields)
	if err != nil {
		return nil, err
	}
	head = append(head[:len(head)-1], `,"data":`...)
	return append(append(head, data...), '}'), nil
}

// EventFilter selects events. Empty fields select all.
type EventFilter struct {
	TenantID, Type, Status, Subject string
	WebhookID                       string // with a delivery at this endpoint
	Since, Until                    time.Time
	Page

	Search string // text in the data, owner or identity, in any letter case; at most 200 characters
}

// Events lists events, newest first, without their data.
func (c *Client) Events(ctx context.Context, f EventFilter) iter.Seq2[Event, error] {
	return pages[Event](ctx, c, "/v1/events", values("tenant_id", f.TenantID, "type", f.Type, "status", f.Status, "subject", f.Subject, "webhook_id", f.WebhookID,
		"search", f.Search, "since", at(f.Since), "until", at(f.Until)), f.Page)
}

// Event reads an event.
func (c *Client) Event(ctx context.Context, id string) (Event, error) {
	return c.TenantEvent(ctx, "", id)
}

// CanceledEvent is the result of CancelEvent.
type CanceledEvent struct {
	ID         string `json:"id"`
	TenantID   string `json:"tenant_id,omitempty"`
	Status     string `json:"status"`
	DeliverAt  string `json:"deliver_at"`
	CanceledAt string `json:"canceled_at"`
}

// CancelEvent cancels a scheduled event whose time has not come. tenant may be empty
// unless several tenants use the ID.
func (c *Client) CancelEvent(ctx context.Context, tenant, id string) (CanceledEvent, error) {
	var out CanceledEvent
	err := c.do(ctx, request{method: http.MethodPost, path: "/v1/events/" + seg(id) + "/cancel", query: values("tenant_id", tenant), repeat: true}, &out)
	return out, err
}

// Delivery is an event at an endpoint.
type Delivery struct {
	EventID        string  `json:"event_id"`
	EventType      string  `json:"event_type"`
	WebhookID      string  `json:"webhook_id"`
	Status         string  `json:"status"`
	Attempts       int     `json:"attempts"`
	NextAttemptAt  *string `json:"next_attempt_at"`
	LastError      *string `json:"last_error"`
	LastHTTPStatus int     `json:"last_http_status"`
	LastAttemptAt  *string `json:"last_attempt_at"`
	WaitingReason  *string `json:"waiting_reason"` // why it is pending, such as scheduled, breaker or concurrency
	CanceledAt     string  `json:"canceled_at,omitempty"`

	// ReplayStatus is pending, dead or canceled if a delivery that has succeeded was replayed without success so far.
	ReplayStatus   string `json:"replay_status,omitempty"`
	WebhookDeleted bool   `json:"webhook_deleted,omitempty"`
}

// EventDeliveries lists what became of an event at each endpoint.
func (c *Client) EventDeliveries(ctx context.Context, id string) iter.Seq2[Delivery, error] {
	return c.TenantEventDeliveries(ctx, "", id)
}

// Deliveries lists an endpoint's deliveries by status: pending, succeeded, dead.
func (c *Client) Deliveries(ctx context.Context, webhook, status string, p Page) iter.Seq2[Delivery, error] {
	return pages[Delivery](ctx, c, "/v1/deliveries", values("webhook_id", webhook, "status", status), p)
}

// Pending is how much waits for an endpoint.
type Pending struct {
	Deliveries    int     `json:"deliveries"`
	More          bool    `json:"more"` // than could be counted
	NextAttemptAt *string `json:"next_attempt_at"`
}

// Pending counts what waits for an endpoint.
func (c *Client) Pending(ctx context.Context, webhook string) (Pending, error) {
	return get[Pending](ctx, c, "/v1/webhooks/"+seg(webhook)+"/pending", nil)
}

// Attempt is one request and its outcome.
type Attempt struct {
	ID             string  `json:"id"`
	EventID        string  `json:"event_id"`
	EventType      string  `json:"event_type"`
	TenantID       string  `json:"tenant_id,omitempty"` // of the event
	WebhookID      string  `json:"webhook_id"`
	Attempt        int     `json:"attempt"`
	Status         string  `json:"status"`
	HTTPStatus     int     `json:"http_status"`
	Error          *string `json:"error"`
	Message        *string `json:"message"`
	Response       *string `json:"response"`
	ResponseBase64 []byte  `json:"response_base64,omitempty"`
	DurationMS     float64 `json:"duration_ms"`
	Phases         Phases  `json:"phases"`
	NextAttemptAt  *string `json:"next_attempt_at"`
	CreatedAt      string  `json:"created_at"`
	Late           bool    `json:"late,omitempty"`
	Test           bool    `json:"test,omitempty"`
}

// Delivery reads what became of an event at an endpoint.
func (c *Client) Delivery(ctx context.Context, webhook, event string) (Delivery, error) {
	return get[Delivery](ctx, c, "/v1/webhooks/"+seg(webhook)+"/deliveries/"+seg(event), nil)
}

// ReplayDelivery delivers one event to an endpoint again.
func (c *Client) ReplayDelivery(ctx context.Context, webhook, event string) (Queued, error) {
	return c.TenantReplayDelivery(ctx, "", webhook, event)
}

// EventAttempts lists every request that an event caused.
func (c *Client) EventAttempts(ctx context.Context, id string) iter.Seq2[Attempt, error] {
	return c.TenantEventAttempts(ctx, "", id)
}

// StatsBucket sums an endpoint's attempts in one step of time.
type StatsBucket struct {
	Start     string  `json:"start"`
	Attempts  int64   `json:"attempts"`
	Succeeded int64   `json:"succeeded"`
	Failed    int64   `json:"failed"`
	Dead      int64   `json:"dead"`
	P50MS     float64 `json:"p50_ms"`
	P95MS     float64 `json:"p95_ms"`
	P99MS     float64 `json:"p99_ms"`
}

// Stats sums an endpoint's attempts over time.
func (c *Client) Stats(ctx context.Context, webhook string, since, until time.Time, step time.Duration) ([]StatsBucket, error) {
	out, err := get[page[StatsBucket]](ctx, c, "/v1/webhooks/"+seg(webhook)+"/stats", window(since, until, step))
	return out.Items, err
}

func window(since, until time.Time, step time.Duration) url.Values {
	q := values("since", at(since), "until", at(until))
	if step > 0 {
		q.Set("step_s", strconv.Itoa(int(step.Seconds())))
	}
	return q
}
