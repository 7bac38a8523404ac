package client

import (
	"context"
	"encoding/json"
	"net/http"

	"github.com/surehook/surehook"
)

// ImportedEventType is one entry of an import. A nil field keeps its stored value, and
// JSON null removes an example or a schema.
type ImportedEventType struct {
	Name        string          `json:"name"`
	Description *string         `json:"description,omitempty"`
	Validate    *bool           `json:"validate,omitempty"`
	Requires    *string         `json:"requires,omitempty"`
	Schema      json.RawMessage `json:"schema,omitempty"`
	Example     json.RawMessage `json:"example,omitempty"`
	EventTypeLabels
}

// EventTypeImport is the input of ImportEventTypes.
type EventTypeImport struct {
	EventTypes    []ImportedEventType `json:"event_types"`
	DryRun        bool                `json:"dry_run,omitempty"`
	AllowBreaking bool                `json:"allow_breaking,omitempty"`
	Managed       bool                `json:"managed,omitempty"` // marks the created types
	Prune         bool                `json:"prune,omitempty"`   // removes the managed types that are not listed
}

// EventTypePlan describes what an import changes.
type EventTypePlan struct {
	Items             []PlannedEventType `json:"items"`
	Breaking          bool               `json:"breaking"`
	AffectedEndpoints int                `json:"affected_endpoints"` // by breaking changes

	DefaultProfile *DefaultProfile     `json:"default_profile,omitempty"` // nil from a server of version 1.0
	Unlisted       []UnlistedEventType `json:"unlisted,omitempty"`        // the most subscribed first
}

// DefaultProfile says how the profile of new endpoints builds a request's body.
type DefaultProfile struct {
	Name          string                  `json:"name"`
	Envelope      string                  `json:"envelope"`
	BodyTimestamp *surehook.BodyTimestamp `json:"body_timestamp,omitempty"`
}

// UnlistedEventType is a stored type that an import neither lists nor removes.
type UnlistedEventType struct {
	Name        string `json:"name"`
	Managed     bool   `json:"managed,omitempty"` // Prune would remove it
	Subscribers int    `json:"subscribers"`
}

// PlannedEventType describes what an import does to one type.
type PlannedEventType struct {
	Name         string           `json:"name"`
	Action       string           `json:"action"`            // create, update, remove or none
	Changed      []string         `json:"changed,omitempty"` // the type's fields
	Exposed      bool             `json:"exposed,omitempty"` // a restricted or archived type becomes visible to everyone
	Archived     bool             `json:"archived,omitempty"`
	Added        []string         `json:"added,omitempty"` // the schema's new fields
	Breaking     []BreakingChange `json:"breaking,omitempty"`
	TooComplex   []string         `json:"too_complex,omitempty"` // paths that could not be compared
	Subscribers  *int             `json:"subscribers,omitempty"`
	RecentEvents *RecentEvents    `json:"recent_events,omitempty"` // if validation is turned on or tightened

	Warnings []string `json:"warnings,omitempty"` // probable mistakes in a new or changed type
}

// BreakingChange is a change that can break a receiver.
type BreakingChange struct {
	Path   string `json:"path,omitempty"` // empty if the type is removed
	Kind   string `json:"kind"`
	Detail string `json:"detail,omitempty"`
}

// RecentEvents reports how a schema treats events that were already accepted.
type RecentEvents struct {
	Checked int      `json:"checked"`
	Refused int      `json:"refused"`
	Reasons []string `json:"reasons,omitempty"`

	Forbidden bool `json:"forbidden,omitempty"` // the key may not read their data
}

// ImportEventTypes creates and updates many event types in one transaction.
func (c *Client) ImportEventTypes(ctx context.Context, in EventTypeImport) (EventTypePlan, error) {
	return send[EventTypePlan](ctx, c, http.MethodPost, "/v1/event-types/import", in)
}

// AppliedWebhook is the whole description of an endpoint.
type AppliedWebhook struct {
	WebhookInput

	// Clear names the settings that are omitted on purpose: event_types, subjects, identity_ids,
	// filter, transform or envelope. Otherwise an existing endpoint cannot lose them.
	Clear []string `json:"clear,omitempty"`
}

// WebhookList is the input of ApplyWebhooks. Each endpoint needs a UID.
type WebhookList struct {
	Endpoints []AppliedWebhook `json:"endpoints"`
	DryRun    bool             `json:"dry_run,omitempty"`
	Prune     bool             `json:"prune,omitempty"`    // deletes the managed endpoints that are not listed
	Profiles  []NamedProfile   `json:"profiles,omitempty"` // stored before the endpoints, and never pruned

	AllowOldSecrets bool `json:"allow_old_secrets,omitempty"` // lets a replaced signing secret sign again
}

// UnlistedWebhook is an endpoint that an export has, and that a WebhookList neither lists nor removes.
type UnlistedWebhook struct {
	UID       string `json:"uid"` // the ID, if it has no UID
	ID        string `json:"id"`
	TenantID  string `json:"tenant_id,omitempty"`
	PartnerID string `json:"partner_id,omitempty"`
	Managed   bool   `json:"managed,omitempty"` // Prune would delete it
}

// PlannedWebhook describes what ApplyWebhooks does to one endpoint.
type PlannedWebhook struct {
	UID       string   `json:"uid"`
	ID        string   `json:"id,omitempty"`
	TenantID  string   `json:"tenant_id,omitempty"`
	PartnerID string   `json:"partner_id,omitempty"`
	Action    string   `json:"action"` // create, update, remove or none
	Changed   []string `json:"changed,omitempty"`

	DisabledReason string `json:"disabled_reason,omitempty"` // set if the endpoint is disabled afterward

	Warnings []string `json:"warnings,omitempty"` // probable mistakes; not set in a dry run

	WasDisabled string   `json:"was_disabled,omitempty"` // why the server had disabled it, if the update ends that state
	OldSecrets  []string `json:"old_secrets,omitempty"`  // why the update needs AllowOldSecrets
}

// ApplyWebhooks makes the endpoints match a list. It is safe to repeat.
func (c *Client) ApplyWebhooks(ctx context.Context, in WebhookList) ([]PlannedWebhook, error) {
	out, err := c.Profiles().Apply(ctx, in)
	return out.Items, err
}

// WebhookExport holds the operator's endpoints, each as the WebhookInput of an AppliedWebhook.
type WebhookExport struct {
	Endpoints []WebhookInput `json:"endpoints"` // with the placeholder [hidden] for each credential
	Omitted   int            `json:"omitted"`   // the number of other endpoints, such as customers'
	Profiles  []NamedProfile `json:"profiles,omitempty"`
}

// ExportWebhooks returns the platform's endpoints and the managed ones, without their secrets.
func (c *Client) ExportWebhooks(ctx context.Context) (WebhookExport, error) {
	return get[WebhookExport](ctx, c, "/v1/webhooks/export", nil)
}
