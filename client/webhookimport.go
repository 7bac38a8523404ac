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

	AllowPlatform bool `json:"allow_platform,omitempty"` // accepts endpoints without a tenant or partner
}

// ImportedWebhook is one endpoint of an import. It needs a UID. A zero field gets its default
// in a new endpoint, and keeps its value in an existing one. Headers, Metadata and SuccessStatuses
// that are empty but not nil remove the stored values.
type ImportedWebhook struct {
	WebhookInput
	Paused *bool `json:"paused,omitempty"`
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
