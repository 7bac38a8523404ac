package client

import (
	"context"
	"encoding/json"
	"fmt"
	"iter"
	"net/http"
	"net/url"
	"time"
)

// DeadLetter is a delivery that ended dead.
type DeadLetter struct {
	ID         string  `json:"id"`
	EventID    string  `json:"event_id"`
	EventType  string  `json:"event_type"`
	WebhookID  string  `json:"webhook_id"`
	Error      *string `json:"error"`
	HTTPStatus int     `json:"http_status"`
	Attempts   int     `json:"attempts"`
	CreatedAt  string  `json:"created_at"`
	TenantID   string  `json:"tenant_id,omitempty"` // the event's

	WebhookDeleted bool `json:"webhook_deleted,omitempty"` // it can then only be discarded

	Data json.RawMessage `json:"data,omitempty"` // the event's, where the filter asked for it and it is still there
}

// DeadLetterFilter selects dead letters. Empty fields select all.
type DeadLetterFilter struct {
	WebhookID, TenantID string
	Since, Until        time.Time
	Data                bool // with the data of the events
	Page
}

// DeadLetters lists dead letters, newest first.
func (c *Client) DeadLetters(ctx context.Context, f DeadLetterFilter) iter.Seq2[DeadLetter, error] {
	q := values("webhook_id", f.WebhookID, "tenant_id", f.TenantID, "since", at(f.Since), "until", at(f.Until))
	if f.Data {
		q.Set("data", "true")
	}
	return pages[DeadLetter](ctx, c, "/v1/dead-letters", q, f.Page)
}

// DeadLetter reads one dead letter.
func (c *Client) DeadLetter(ctx context.Context, id string) (DeadLetter, error) {
	return get[DeadLetter](ctx, c, "/v1/dead-letters/"+seg(id), nil)
}

// ReplayDeadLetters delivers up to 100 dead letters again.
func (c *Client) ReplayDeadLetters(ctx context.Context, ids []string) (Queued, error) {
	return send[Queued](ctx, c, http.MethodPost, "/v1/dead-letters/replay", map[string][]string{"ids": ids})
}

// DiscardDeadLetters gives up to 100 dead letters up, and tells how many went.
func (c *Client) DiscardDeadLetters(ctx context.Context, ids []string) (int, error) {
	out, err := send[struct {
		Discarded int `json:"discarded"`
	}](ctx, c, http.MethodPost, "/v1/dead-letters/discard", map[string][]string{"ids": ids})
	return out.Discarded, err
}

// EventType is an entry of the catalogue.
type EventType struct {
	Name        string          `json:"name,omitempty"`
	Description string          `json:"description,omitempty"`
	Example     json.RawMessage `json:"example,omitempty"`
	Schema      json.RawMessage `json:"schema,omitempty"`
	Validate    bool            `json:"validate"`
	Requires    string          `json:"requires,omitempty"` // permission of a key that subscribes or replays
	CreatedAt   string          `json:"created_at,omitempty"`
	UpdatedAt   string          `json:"updated_at,omitempty"`

	// FullDescription is set if the description has more than 4,000 characters. Description is
	// then its start. Saving it replaces Description.
	FullDescription string `json:"full_description,omitempty"`

	EventTypeLabels
	Managed bool `json:"managed,omitempty"` // created by surehook apply; read-only

	Warnings []string `json:"warnings,omitempty"` // probable mistakes in the request that saved it; read-only

	// Clear names the fields that PutEventType resets: description, example, schema, validate or requires.
	Clear []string `json:"-"`
}

// EventTypeLabels organize an event type in the catalog. Saving a nil field keeps the stored value.
type EventTypeLabels struct {
	Group        *string                    `json:"group,omitempty"`
	Tags         []string                   `json:"tags,omitzero"`
	Deprecated   *bool                      `json:"deprecated,omitempty"`
	Archived     *bool                      `json:"archived,omitempty"`
	FeatureFlags []string                   `json:"feature_flags,omitzero"`
	Examples     map[string]json.RawMessage `json:"examples,omitzero"` // in addition to Example, by name

	SchemaVersions map[string]json.RawMessage `json:"schema_versions,omitzero"` // of the Svix API, besides version 1, which is Schema
	ExampleHeaders map[string]string          `json:"example_headers,omitzero"` // the event headers of a test that gives none
}

// EventTypes lists the catalogue.
func (c *Client) EventTypes(ctx context.Context) ([]EventType, error) {
	out, err := get[page[EventType]](ctx, c, "/v1/event-types", nil)
	return out.Items, err
}

// EventType reads one type.
func (c *Client) EventType(ctx context.Context, name string) (EventType, error) {
	return get[EventType](ctx, c, "/v1/event-types/"+seg(name), nil)
}

// clearedTypeFields has the value that resets each field that EventType.Clear can name.
var clearedTypeFields = map[string]string{"description": `""`, "example": "null", "schema": "null", "validate": "false", "requires": `""`}

// PutEventType creates or updates a type. An empty field keeps the stored value, unless t.Clear names it.
func (c *Client) PutEventType(ctx context.Context, t EventType) (EventType, error) {
	name := t.Name
	t.Name, t.CreatedAt, t.UpdatedAt = "", "", ""
	t.Managed = false
	t.Warnings = nil
	raw, err := encode(t)
	if err != nil {
		return EventType{}, err
	}
	var body map[string]json.RawMessage
	if err := json.Unmarshal(raw, &body); err != nil {
		return EventType{}, err
	}
	if !t.Validate {
		delete(body, "validate")
	}
	for _, field := range t.Clear {
		value, ok := clearedTypeFields[field]
		if !ok {
			return EventType{}, fmt.Errorf("cannot clear %q; Clear takes description, example, schema, validate or requires", field)
		}
		body[field] = json.RawMessage(value)
	}
	return send[EventType](ctx, c, http.MethodPut, "/v1/event-types/"+seg(name), body)
}

// DeleteEventType takes a type out of the catalogue. Use [WithWarnings] to learn whether it had subscribers.
func (c *Client) DeleteEventType(ctx context.Context, name string) error {
	_, err := send[struct{}](ctx, c, http.MethodDelete, "/v1/event-types/"+seg(name), nil)
	return err
}

// Tenant is a named tenant.
type Tenant struct {
	ID         string  `json:"id"`
	Name       string  `json:"name"`
	PartnerID  *string `json:"partner_id"`
	EventsDays int     `json:"events_days"` // how long its events are kept; 0: as long as everybody's
	CreatedAt  string  `json:"created_at"`

	Metadata *map[string]string `json:"metadata,omitempty"` // a pointer, so that Tenant is comparable

	UID string `json:"uid,omitempty"` // set through the Svix API

	ContactEmails *[]string `json:"contact_emails,omitempty"`

	TextBytes int `json:"text_bytes,omitempty"` // to which text fields are truncated; 0 means the server's limit

	Status string `json:"status"`          // active or suspended
	Quota  *Quota `json:"quota,omitempty"` // nil if the server's defaults apply
}

// TenantInput is a tenant to create or update. An empty field keeps the stored value.
type TenantInput struct {
	Name       string `json:"name,omitempty"`
	PartnerID  string `json:"partner_id,omitempty"`
	EventsDays int    `json:"events_days,omitempty"`

	Metadata *map[string]string `json:"metadata,omitempty"` // nil keeps the stored metadata; an empty map removes it

	ContactEmails *[]string `json:"contact_emails,omitempty"` // nil keeps the stored addresses; an empty list removes them

	TextBytes *int `json:"text_bytes,omitempty"` // nil keeps the stored limit; 0 restores the server's

	Status string `json:"status,omitempty"` // active or suspended; empty keeps the stored status
	Quota  *Quota `json:"quota,omitempty"`  // a nil limit keeps the stored one
}

// Tenants lists tenants.
func (c *Client) Tenants(ctx context.Context) iter.Seq2[Tenant, error] {
	return pages[Tenant](ctx, c, "/v1/tenants", nil, Page{})
}

// SearchTenants lists the tenants whose ID, uid or name contains a text, in any letter case.
// An empty text matches all tenants.
func (c *Client) SearchTenants(ctx context.Context, text string) iter.Seq2[Tenant, error] {
	q := url.Values{}
	if text != "" {
		q.Set("search", text)
	}
	return pages[Tenant](ctx, c, "/v1/tenants", q, Page{})
}

// Tenant reads a named tenant.
func (c *Client) Tenant(ctx context.Context, id string) (Tenant, error) {
	return get[Tenant](ctx, c, "/v1/tenants/"+seg(id), nil)
}

// PutTenant creates or updates a tenant. UpdateTenant can also clear its fields.
func (c *Client) PutTenant(ctx context.Context, id string, in TenantInput) (Tenant, error) {
	return send[Tenant](ctx, c, http.MethodPut, "/v1/tenants/"+seg(id), in)
}

// TenantPatch holds the fields of a tenant to change. A nil field keeps its value,
// and a pointer to the zero value clears it.
type TenantPatch struct {
	Name, PartnerID *string
	EventsDays      *int
	Metadata        *map[string]string
	ContactEmails   *[]string
	TextBytes       *int
	Status          *string // active or suspended
	Quota           *Quota  // a nil limit keeps the stored one

	// DefaultQuota names the limits that return to the server's default: events_per_day,
	// bytes_per_day or deliveries_per_day. It wins over Quota.
	DefaultQuota []string
}

// UpdateTenant atomically changes the given fields of a tenant, and creates its entry
// if there is none.
func (c *Client) UpdateTenant(ctx context.Context, id string, p TenantPatch) (Tenant, error) {
	body := map[string]any{}
	if p.Name != nil {
		body["name"] = *p.Name
	}
	switch {
	case p.PartnerID == nil:
	case *p.PartnerID == "":
		body["clear"] = []string{"partner_id"}
	default:
		body["partner_id"] = *p.PartnerID
	}
	if p.Metadata != nil {
		body["metadata"] = *p.Metadata
	}
	if p.ContactEmails != nil {
		body["contact_emails"] = *p.ContactEmails
	}
	if p.TextBytes != nil {
		body["text_bytes"] = *p.TextBytes
	}
	if p.Status != nil {
		body["status"] = *p.Status
	}
	if p.Quota != nil || len(p.DefaultQuota) > 0 {
		body["quota"] = quotaChanges(p.Quota, p.DefaultQuota)
	}
	if p.EventsDays != nil {
		body["events_days"] = *p.EventsDays
	}
	return send[Tenant](ctx, c, http.MethodPatch, "/v1/tenants/"+seg(id), body)
}

// DeleteTenant removes a tenant and the records of its erased events. It is refused while the
// tenant has API keys, endpoints or event data, so call OffboardTenant and Erase first.
func (c *Client) DeleteTenant(ctx context.Context, id string) error {
	_, err := send[struct{}](ctx, c, http.MethodDelete, "/v1/tenants/"+seg(id), nil)
	return err
}

// KeyInput is a key to make.
type KeyInput struct {
	Name        string   `json:"name,omitempty"`
	TenantID    string   `json:"tenant_id,omitempty"`
	PartnerID   string   `json:"partner_id,omitempty"`
	Platform    bool     `json:"platform,omitempty"` // it acts for every tenant; required without TenantID and PartnerID
	Permissions []string `json:"permissions"`
}

// Key is an API key. Key.Key is set in the answer to CreateKey alone.
type Key struct {
	ID          string   `json:"id"`
	Name        string   `json:"name"`
	Hint        string   `json:"hint"`
	TenantID    *string  `json:"tenant_id"`
	PartnerID   *string  `json:"partner_id"`
	Permissions []string `json:"permissions"`
	CreatedAt   string   `json:"created_at"`
	RevokedAt   *string  `json:"revoked_at"`
	LastUsedAt  *string  `json:"last_used_at"`
	Key         string   `json:"key,omitempty"`

	Warnings []string `json:"warnings,omitempty"` // probable mistakes in the request that created it
}

// CreateKey makes an API key and gives it.
func (c *Client) CreateKey(ctx context.Context, in KeyInput) (Key, error) {
	return send[Key](ctx, c, http.MethodPost, "/v1/keys", in)
}

// Keys lists keys.
func (c *Client) Keys(ctx context.Context) iter.Seq2[Key, error] {
	return pages[Key](ctx, c, "/v1/keys", nil, Page{})
}

// RevokeKey revokes a key.
func (c *Client) RevokeKey(ctx context.Context, id string) error {
	_, err := send[struct{}](ctx, c, http.MethodDelete, "/v1/keys/"+seg(id), nil)
	return err
}

// AuditEntry tells who changed what.
type AuditEntry struct {
	At        string          `json:"at"`
	Actor     string          `json:"actor"`
	ActorName *string         `json:"actor_name"` // of the key, as it is now
	Action    string          `json:"action"`
	Target    string          `json:"target"`
	TenantID  *string         `json:"tenant_id"`
	RequestID *string         `json:"request_id"`
	Details   json.RawMessage `json:"details,omitempty"`
}

// AuditLog lists changes, newest first.
func (c *Client) AuditLog(ctx context.Context, tenant string, p Page) iter.Seq2[AuditEntry, error] {
	return pages[AuditEntry](ctx, c, "/v1/audit-log", values("tenant_id", tenant), p)
}

// Ready asks whether the server takes and delivers events: nil when it does.
func (c *Client) Ready(ctx context.Context) error {
	return c.do(ctx, request{method: http.MethodGet, path: "/readyz"}, nil)
}

// Version asks the server for its version.
func (c *Client) Version(ctx context.Context) (string, error) {
	out, err := get[struct {
		Version string `json:"version"`
	}](ctx, c, "/version", nil)
	return out.Version, err
}
