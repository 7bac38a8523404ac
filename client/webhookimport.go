package client

import (
	"context"
	"net/http"
)

// WebhookImport is the input of ImportWebhooks.
type WebhookImport struct {
	Endpoints []ImportedWebhook `json:"endpoints"`        // up to 500, in a request of up to 4 MiB
	Update    bool              `json:"update,omitempty"` // changes existing endpoints
	DryRun    bool              `json:"dry_run,omitempty"`

	Sync                  bool   `json:"sync,omitempty"`                    // like Update, and resets the settings in each endpoint's Empty
	EmptyEventTypes       string `json:"empty_event_types,omitempty"`       // "all" or "disable"; without it, Sync refuses empty event types
	AllowOldSecrets       bool   `json:"allow_old_secrets,omitempty"`       // lets a replaced signing secret sign again
	AllowMovedCredentials bool   `json:"allow_moved_credentials,omitempty"` // lets stored credentials follow a URL to another host
}

// ImportedWebhook is one endpoint of an import. It needs a UID. A zero field gets its default
// in a new endpoint, and keeps its value in an existing one. Headers, Metadata and SuccessStatuses
// that are empty but not nil remove the stored values.
type ImportedWebhook struct {
	WebhookInput
	Paused *bool `json:"paused,omitempty"`

	PreviousSecret          string `json:"previous_secret,omitempty"`            // also signs, as after a rotation
	PreviousSecretExpiresAt string `json:"previous_secret_expires_at,omitempty"` // RFC 3339; required with PreviousSecret

	// Empty has the JSON names of the zero fields for which the source has a column. Sync resets
	// them, except url, secret, profile, enabled and paused.
	Empty []string `json:"empty,omitempty"`
}

// MarshalJSON implements json.Marshaler.
func (w ImportedWebhook) MarshalJSON() ([]byte, error) {
	type fields ImportedWebhook // without this method
	return encode(struct {
		fields
		Headers         map[string]string `json:"headers,omitzero"`
		Metadata        map[string]string `json:"metadata,omitzero"`
		SuccessStatuses []int             `json:"success_statuses,omitzero"`
	}{fields: fields(w), Headers: w.Headers, Metadata: w.Metadata, SuccessStatuses: w.SuccessStatuses})
}

// WebhookImportResult describes what an import does with one endpoint.
type WebhookImportResult struct {
	Action    string   `json:"action"` // create, update, none or refuse
	ID        string   `json:"id,omitempty"`
	TenantID  string   `json:"tenant_id,omitempty"`
	PartnerID string   `json:"partner_id,omitempty"`
	Changed   []string `json:"changed,omitempty"`  // the settings that differ; only update changes them
	Capacity  int      `json:"capacity,omitempty"` // with create: how many more endpoints the owner could have before the request; 0 is unlimited
	Code      string   `json:"code,omitempty"`     // with refuse: the error code
	Reason    string   `json:"reason,omitempty"`   // with refuse: why

	Kept             []string `json:"kept,omitempty"`              // the settings in Empty that keep a stored value
	MovedCredentials []string `json:"moved_credentials,omitempty"` // the stored credentials that follow the URL to another host
	OldSecrets       []string `json:"old_secrets,omitempty"`       // why the update needed AllowOldSecrets
	AllEventTypes    bool     `json:"all_event_types,omitempty"`   // no event types were given, and it receives all
	DisabledReason   string   `json:"disabled_reason,omitempty"`   // why it is disabled afterward
	WasDisabled      string   `json:"was_disabled,omitempty"`      // why the server had disabled it, if the update ends that state
	Warnings         []string `json:"warnings,omitempty"`          // probable mistakes, such as a type that is not in the catalog
}

// ImportWebhooks creates endpoints with their existing secrets, and returns a result for each,
// in order. It finds endpoints by owner and UID, so it is safe to repeat. It needs a platform key.
func (c *Client) ImportWebhooks(ctx context.Context, in WebhookImport) ([]WebhookImportResult, error) {
	body, err := encode(in)
	if err != nil {
		return nil, err
	}
	var out page[WebhookImportResult]
	err = c.do(ctx, request{method: http.MethodPost, path: "/v1/webhooks/import", body: body, repeat: true}, &out)
	return out.Items, err
}
