package client

import (
	"context"
	"encoding/json"
	"iter"
	"math"
	"net/http"
	"time"

	"github.com/surehook/surehook"
)

// Limits override the profile's, within bounds.
type Limits struct {
	WaitsMS       []int   `json:"waits_ms,omitempty"`
	Attempts      int     `json:"attempts,omitempty"`
	TimeoutMS     int     `json:"timeout_ms,omitempty"`
	RatePerSecond float64 `json:"rate_per_second,omitempty"`
	Concurrency   int     `json:"concurrency,omitempty"`

	InitialConcurrency int `json:"initial_concurrency,omitempty"` // requests with which a burst starts: 1 to 1024, and not above Concurrency
}

// Batch makes an endpoint receive a JSON array of events in each request. Responses have both fields.
type Batch struct {
	MaxEvents int  `json:"max_events,omitempty"`  // 1 to 1000; 0 selects the default of 100
	MaxWaitMS *int `json:"max_wait_ms,omitempty"` // 0 to 60000; nil selects the default of 500
}

// WebhookInput is an endpoint to create. URL is required, unless Target is "pull". So is one of
// TenantID, PartnerID and Platform, unless the API key is a tenant's or SessionID is set.
type WebhookInput struct {
	Target      string            `json:"target,omitempty"` // "webhook" by default, or "pull"
	URL         string            `json:"url,omitempty"`
	SessionID   string            `json:"session_id,omitempty"` // with "pull": into this session's inbox
	Urgency     string            `json:"urgency,omitempty"`    // with "pull": goes with each event
	Description string            `json:"description,omitempty"`
	EventTypes  []string          `json:"event_types,omitzero"`
	Subjects    []string          `json:"subjects,omitzero"`
	IdentityIDs []string          `json:"identity_ids,omitzero"`
	TenantID    string            `json:"tenant_id,omitempty"`
	PartnerID   string            `json:"partner_id,omitempty"`
	Platform    bool              `json:"platform,omitempty"` // it receives every tenant's events
	Profile     string            `json:"profile,omitempty"`
	Envelope    string            `json:"envelope,omitempty"`
	Signature   string            `json:"signature,omitempty"`
	Headers     map[string]string `json:"headers,omitempty"`
	Limits      *Limits           `json:"limits,omitempty"`
	Ordering    string            `json:"ordering,omitempty"` // "none" by default, or "sequence"
	Secret      string            `json:"secret,omitempty"`
	Enabled     *bool             `json:"enabled,omitempty"`

	Filter             string              `json:"filter,omitempty"`            // CEL expression that selects events
	Transform          string              `json:"transform,omitempty"`         // CEL expression for the request body
	RequestTransform   string              `json:"request_transform,omitempty"` // CEL expression that adds a path, a query and headers
	SuccessStatuses    []int               `json:"success_statuses,omitempty"`
	Method             string              `json:"method,omitempty"` // POST (default), PUT, PATCH or DELETE
	Batch              *Batch              `json:"batch,omitempty"`
	Metadata           map[string]string   `json:"metadata,omitempty"`
	OAuth2             *OAuth2             `json:"oauth2,omitempty"`
	BasicAuth          *BasicAuth          `json:"basic_auth,omitempty"`
	TLS                *TLS                `json:"tls,omitempty"`
	SecondarySignature *SecondarySignature `json:"secondary_signature,omitempty"`
	Destination        *Destination        `json:"destination,omitempty"`

	UID string `json:"uid,omitempty"` // your own name for the endpoint; unique within its scope
}

// WebhookPatch changes an endpoint: nil fields stay.
type WebhookPatch struct {
	URL         *string            `json:"url,omitempty"`
	Description *string            `json:"description,omitempty"`
	EventTypes  *[]string          `json:"event_types,omitempty"`
	Subjects    *[]string          `json:"subjects,omitempty"`
	IdentityIDs *[]string          `json:"identity_ids,omitempty"`
	Profile     *string            `json:"profile,omitempty"`
	Envelope    *string            `json:"envelope,omitempty"`
	Headers     *map[string]string `json:"headers,omitempty"`
	Limits      *Limits            `json:"limits,omitempty"`
	Ordering    *string            `json:"ordering,omitempty"`
	Enabled     *bool              `json:"enabled,omitempty"`
	Paused      *bool              `json:"paused,omitempty"` // nothing but tests is sent while it is, and what is for it waits

	// Concurrency sets the cap on requests in flight and keeps the other limits. Zero
	// removes the cap, so that the server's default applies.
	Concurrency *int `json:"concurrency,omitempty"`

	Filter             *string             `json:"filter,omitempty"`            // CEL expression that selects events
	Transform          *string             `json:"transform,omitempty"`         // CEL expression for the request body
	RequestTransform   *string             `json:"request_transform,omitempty"` // CEL expression that adds a path, a query and headers
	SuccessStatuses    *[]int              `json:"success_statuses,omitempty"`
	Method             *string             `json:"method,omitempty"`
	Batch              *Batch              `json:"batch,omitempty"`
	Metadata           *map[string]string  `json:"metadata,omitempty"`
	OAuth2             *OAuth2             `json:"oauth2,omitempty"`
	BasicAuth          *BasicAuth          `json:"basic_auth,omitempty"`
	TLS                *TLS                `json:"tls,omitempty"`
	SecondarySignature *SecondarySignature `json:"secondary_signature,omitempty"`
	Destination        *Destination        `json:"destination,omitempty"`

	UID *string `json:"uid,omitempty"`

	// Clear names settings to remove: event_types (every type), subjects and
	// identity_ids (no filter), headers (none), limits (the profile's), description,
	// filter, transform, request_transform, success_statuses, method (POST), batch, metadata,
	// oauth2, basic_auth, tls, secondary_signature, destination and uid.
	//
	// An object such as Limits or TLS keeps the stored members that it leaves at zero.
	// To replace all of its members, set it and also name it here.
	Clear []string `json:"clear,omitempty"`
}

// Webhook is an endpoint. Secret is set in the answer to CreateWebhook alone.
type Webhook struct {
	ID                  string            `json:"id"`
	Scope               string            `json:"scope"`
	TenantID            *string           `json:"tenant_id"`
	PartnerID           *string           `json:"partner_id"`
	Target              string            `json:"target"`
	URL                 string            `json:"url"`
	Description         string            `json:"description"`
	EventTypes          []string          `json:"event_types"`
	Subjects            []string          `json:"subjects,omitempty"`
	IdentityIDs         []string          `json:"identity_ids,omitempty"`
	Profile             string            `json:"profile"`
	Envelope            string            `json:"envelope"`
	Signature           string            `json:"signature"`
	Headers             map[string]string `json:"headers,omitempty"`
	Limits              Limits            `json:"limits"`           // its own
	Effective           Limits            `json:"effective_limits"` // those that hold: its own, or else its profile's
	Ordering            string            `json:"ordering"`
	Enabled             bool              `json:"enabled"`
	Paused              bool              `json:"paused"`
	Held                bool              `json:"held,omitempty"` // its tenant or partner is suspended
	DisabledReason      *string           `json:"disabled_reason"`
	ConsecutiveFailures int               `json:"consecutive_failures"`
	FirstFailureAt      *string           `json:"first_failure_at"`
	LastFailureAt       *string           `json:"last_failure_at"`
	LastSuccessAt       *string           `json:"last_success_at"` // for a healthy endpoint, when it last recovered
	PreviousSecretUntil *string           `json:"previous_secret_until"`
	CreatedAt           string            `json:"created_at"`
	UpdatedAt           string            `json:"updated_at"`
	SessionID           *string           `json:"session_id"` // with target pull: in whose inbox its events wait
	Urgency             string            `json:"urgency,omitempty"`
	LastError           *string           `json:"last_error,omitempty"`       // in lists, of one that has failures in a row: what its latest attempt came to
	LastHTTPStatus      int               `json:"last_http_status,omitempty"` // the same attempt's
	Inbox               *InboxState       `json:"inbox,omitempty"`            // in lists, where it has its own
	Secret              string            `json:"secret,omitempty"`

	AdaptiveConcurrency bool `json:"adaptive_concurrency"` // Effective.Concurrency is then a nominal 8; Lane has the current one

	MaxOverlapHours *float64 `json:"max_overlap_hours,omitempty"` // the longest overlap of a rotation; nil from an older server

	Filter             string              `json:"filter,omitempty"`            // CEL expression that selects events
	Transform          string              `json:"transform,omitempty"`         // CEL expression for the request body
	RequestTransform   string              `json:"request_transform,omitempty"` // CEL expression that adds a path, a query and headers
	SuccessStatuses    []int               `json:"success_statuses,omitempty"`
	Method             string              `json:"method,omitempty"`      // POST, PUT or PATCH
	HTTPMethod         string              `json:"http_method,omitempty"` // replaces Method for DELETE
	Batch              *Batch              `json:"batch,omitempty"`
	Metadata           map[string]string   `json:"metadata,omitempty"`
	OAuth2             *OAuth2             `json:"oauth2,omitempty"`
	BasicAuth          *BasicAuthInfo      `json:"basic_auth,omitempty"`
	TLS                *TLSInfo            `json:"tls,omitempty"`
	SecondarySignature *SecondarySignature `json:"secondary_signature,omitempty"`
	Destination        *Destination        `json:"destination,omitempty"`

	ProfileDefinition *surehook.ProfileDefinition `json:"profile_definition,omitempty"` // of a custom profile; absent in lists

	ExpressionFailures int `json:"expression_failures,omitempty"` // deliveries that the filter or transform has failed since the last success

	ExpiredDeliveries int64   `json:"expired_deliveries,omitempty"` // deliveries that were still pending when their event expired
	LastExpiredAt     *string `json:"last_expired_at,omitempty"`

	Skipped *Skipped `json:"skipped,omitempty"` // set if an update enabled an endpoint that skipped events

	Unsubscribed *Unsubscribed `json:"unsubscribed,omitempty"` // set if an update left pending deliveries that no longer match

	UID     string `json:"uid,omitempty"`     // your own name for the endpoint
	Managed bool   `json:"managed,omitempty"` // created by surehook apply

	Warnings []string `json:"warnings,omitempty"` // probable mistakes, such as ordering without owners; not set in lists
}

// CreateWebhook registers an endpoint and gives its secret.
func (c *Client) CreateWebhook(ctx context.Context, w WebhookInput) (Webhook, error) {
	return send[Webhook](ctx, c, http.MethodPost, "/v1/webhooks", w)
}

// PauseWebhook has nothing but tests sent to an endpoint: what is for it waits, with
// no attempt and no failure, until ResumeWebhook.
func (c *Client) PauseWebhook(ctx context.Context, id string) (Webhook, error) {
	on := true
	return c.UpdateWebhook(ctx, id, WebhookPatch{Paused: &on})
}

// ResumeWebhook ends a pause: what waits goes out.
func (c *Client) ResumeWebhook(ctx context.Context, id string) (Webhook, error) {
	var off bool
	return c.UpdateWebhook(ctx, id, WebhookPatch{Paused: &off})
}

// Webhook reads an endpoint.
func (c *Client) Webhook(ctx context.Context, id string) (Webhook, error) {
	return get[Webhook](ctx, c, "/v1/webhooks/"+seg(id), nil)
}

// WebhookFilter selects endpoints. Empty fields select all.
type WebhookFilter struct {
	TenantID, PartnerID string
	Platform            bool
	Enabled             string // "", "true" or "false"
	State               string // "", "healthy", "degraded", "failing", "paused", "held" or "disabled"
	Search              string // part of the id, of the description, or of the URL before its query
	EventType           string // those that subscribe to it
	SessionID           string // those that feed its inbox
	Page
}

// Webhooks lists endpoints.
func (c *Client) Webhooks(ctx context.Context, f WebhookFilter) iter.Seq2[Webhook, error] {
	q := values("tenant_id", f.TenantID, "partner_id", f.PartnerID, "enabled", f.Enabled, "state", f.State, "search", f.Search,
		"event_type", f.EventType, "session_id", f.SessionID)
	if f.Platform {
		q.Set("scope", "platform")
	}
	return pages[Webhook](ctx, c, "/v1/webhooks", q, f.Page)
}

// UpdateWebhook changes an endpoint.
func (c *Client) UpdateWebhook(ctx context.Context, id string, p WebhookPatch) (Webhook, error) {
	return send[Webhook](ctx, c, http.MethodPatch, "/v1/webhooks/"+seg(id), p)
}

// DeleteWebhook removes an endpoint; what waits for it is dropped.
func (c *Client) DeleteWebhook(ctx context.Context, id string) error {
	_, err := send[struct{}](ctx, c, http.MethodDelete, "/v1/webhooks/"+seg(id), nil)
	return err
}

// Rotated is a new secret.
type Rotated struct {
	Secret              string  `json:"secret"`
	PreviousSecretUntil *string `json:"previous_secret_until"`

	PreviousSecretExpiresAt string `json:"previous_secret_expires_at"` // the end of the overlap, or the time of the rotation

	SecondaryUsesOldSecret bool   `json:"secondary_uses_old_secret,omitempty"` // the secondary signature still has the secret that was rotated
	Warning                string `json:"warning,omitempty"`                   // a problem that the rotation leaves, for people to read
}

// DefaultOverlap selects the overlap of the endpoint's profile in a rotation: 24 hours, or the
// profile's maximum if that is lower.
const DefaultOverlap time.Duration = math.MinInt64

// RotateSecret gives an endpoint a new secret. The old one also signs during the overlap,
// which is usually DefaultOverlap; 0 ends it at once.
func (c *Client) RotateSecret(ctx context.Context, id string, overlap time.Duration) (Rotated, error) {
	return c.rotate(ctx, id, map[string]any{}, overlap)
}

// RotateSecretTo is RotateSecret with a secret that the caller supplies.
func (c *Client) RotateSecretTo(ctx context.Context, id, secret string, overlap time.Duration) (Rotated, error) {
	return c.rotate(ctx, id, map[string]any{"secret": secret}, overlap)
}

func (c *Client) rotate(ctx context.Context, id string, body map[string]any, overlap time.Duration) (Rotated, error) {
	if overlap != DefaultOverlap {
		body["overlap_hours"] = overlap.Hours()
	}
	return send[Rotated](ctx, c, http.MethodPost, "/v1/webhooks/"+seg(id)+"/rotate-secret", body)
}

// RevokePreviousSecret ends a rotation's overlap at once.
func (c *Client) RevokePreviousSecret(ctx context.Context, id string) error {
	_, err := send[struct{}](ctx, c, http.MethodDelete, "/v1/webhooks/"+seg(id)+"/previous-secret", nil)
	return err
}

// TestWebhook makes one attempt now and gives it.
func (c *Client) TestWebhook(ctx context.Context, id string) (Attempt, error) {
	return send[Attempt](ctx, c, http.MethodPost, "/v1/webhooks/"+seg(id)+"/test", nil)
}

// WebhookAttempts lists an endpoint's attempts, newest first.
func (c *Client) WebhookAttempts(ctx context.Context, id string, p Page) iter.Seq2[Attempt, error] {
	return pages[Attempt](ctx, c, "/v1/webhooks/"+seg(id)+"/attempts", nil, p)
}

// HistoryEntry is one thing that was done to an endpoint.
type HistoryEntry struct {
	At        time.Time       `json:"at"`
	Action    string          `json:"action"`
	Actor     string          `json:"actor"`
	ActorName *string         `json:"actor_name"` // of the key, as it is now
	Details   json.RawMessage `json:"details"`
}

// WebhookHistory lists what was done to an endpoint, newest first.
func (c *Client) WebhookHistory(ctx context.Context, id string, p Page) iter.Seq2[HistoryEntry, error] {
	return pages[HistoryEntry](ctx, c, "/v1/webhooks/"+seg(id)+"/history", nil, p)
}

// ReplayInput says which events to deliver again: ids, or a window.
type ReplayInput struct {
	IDs        []string   `json:"ids,omitzero"`
	Since      *time.Time `json:"since,omitempty"`
	Until      *time.Time `json:"until,omitempty"`
	Status     string     `json:"status,omitempty"` // missed, dead, failed, succeeded, or undelivered, which needs no time range
	Background bool       `json:"background,omitempty"`

	AcceptedSince *time.Time `json:"accepted_since,omitempty"` // leaves out events that were accepted earlier
	Enable        bool       `json:"enable,omitempty"`         // with the status undelivered: enables and resumes the endpoint
}

// Queued tells what a replay did.
type Queued struct {
	Queued     int     `json:"queued"`
	InProgress int     `json:"in_progress"`
	Replay     *Replay `json:"replay,omitempty"`
	Filtered   int     `json:"filtered,omitempty"` // rejected by the endpoint's filter
	LeftOut    LeftOut `json:"left_out,omitzero"`

	// Skipped lists the IDs that were left out under the pylota profile, or is nil.
	// It is a pointer so that Queued stays comparable.
	Skipped *[]SkippedEvent `json:"skipped,omitempty"`
	Warning string          `json:"warning,omitempty"` // set if the endpoint is disabled

	// Waiting is set if the request names one delivery, and it is not sent at once.
	Waiting *RetryWait `json:"waiting,omitempty"`
}

// RetryWait says why the replay of a single delivery is not sent at once.
type RetryWait struct {
	Reason       string  `json:"reason"`                   // such as sequence, paused or retry_after
	Until        *string `json:"until"`                    // nil if no time ends the wait
	AfterEventID string  `json:"after_event_id,omitempty"` // the earlier event that an ordered endpoint must get first
	Message      string  `json:"message"`
}

// SkippedEvent is an ID that a replay left out.
type SkippedEvent struct {
	ID     string `json:"id"`
	Reason string `json:"reason"` // such as event_unavailable or not_subscribed
}

// Replay is a background replay.
type Replay struct {
	ID        string  `json:"id"`
	WebhookID string  `json:"webhook_id"`
	Since     *string `json:"since"`
	Until     *string `json:"until"`
	Status    *string `json:"status"`
	State     string  `json:"state"`
	Scanned   int64   `json:"scanned"`
	Queued    int64   `json:"queued"`
	LeftOut   LeftOut `json:"left_out,omitzero"`
	Total     int64   `json:"total"`
	Error     *string `json:"error"`
	CreatedAt string  `json:"created_at"`
	UpdatedAt string  `json:"updated_at"`
}

// Replay delivers past events to an endpoint again.
func (c *Client) Replay(ctx context.Context, webhook string, in ReplayInput) (Queued, error) {
	return send[Queued](ctx, c, http.MethodPost, "/v1/webhooks/"+seg(webhook)+"/replay", in)
}

// Replays lists background replays, newest first; webhook "": all.
func (c *Client) Replays(ctx context.Context, webhook string) iter.Seq2[Replay, error] {
	return pages[Replay](ctx, c, "/v1/replays", values("webhook_id", webhook), Page{})
}

// GetReplay reads a background replay's progress.
func (c *Client) GetReplay(ctx context.Context, id string) (Replay, error) {
	return get[Replay](ctx, c, "/v1/replays/"+seg(id), nil)
}

// CancelReplay ends a background replay.
func (c *Client) CancelReplay(ctx context.Context, id string) (Replay, error) {
	return send[Replay](ctx, c, http.MethodPost, "/v1/replays/"+seg(id)+"/cancel", nil)
}
