package client

import (
	"cmp"
	"context"
	"net/http"

	"github.com/surehook/surehook"
)

// ProfileInput is a custom profile to store.
type ProfileInput struct {
	Default *bool `json:"default,omitempty"` // whether new endpoints get it; nil keeps that as it is
	surehook.ProfileDefinition
}

// Profile is a custom profile.
type Profile struct {
	Name    string `json:"name"`
	Default bool   `json:"default"`
	surehook.ProfileDefinition
	Warnings  []string `json:"warnings,omitempty"`
	CreatedAt string   `json:"created_at"`
	UpdatedAt string   `json:"updated_at"`
}

// NamedProfile is a custom profile in a WebhookList or a WebhookExport.
type NamedProfile struct {
	Name string `json:"name"`
	ProfileInput
}

// WebhookPlan describes what applying a WebhookList changes.
type WebhookPlan struct {
	Items    []PlannedWebhook `json:"items"`
	Profiles []PlannedProfile `json:"profiles,omitempty"`

	Unlisted         []UnlistedWebhook `json:"unlisted,omitempty"`
	UnlistedProfiles []string          `json:"unlisted_profiles,omitempty"`
}

// PlannedProfile describes what applying a WebhookList does to one profile.
type PlannedProfile struct {
	Name    string   `json:"name"`
	Action  string   `json:"action"` // create, update or none
	Changed []string `json:"changed,omitempty"`

	Warnings []string `json:"warnings,omitempty"`
}

// Profiles manages custom profiles. Its methods need a platform key.
type Profiles struct{ c *Client }

// Profiles returns the calls for custom profiles.
func (c *Client) Profiles() Profiles { return Profiles{c} }

// Put creates or replaces a profile. While endpoints use it, its wire format cannot change.
func (p Profiles) Put(ctx context.Context, name string, in ProfileInput) (Profile, error) {
	// The server keeps an omitted field, so the body names all of them.
	body := map[string]any{"default": in.Default, "envelope": cmp.Or(in.Envelope, surehook.EnvelopeStandard), "headers": in.Headers, "signatures": in.Signatures,
		"body_timestamp": in.BodyTimestamp, "secret_prefix": in.SecretPrefix, "limits": nil, "success_statuses": in.SuccessStatuses, "disable": in.Disable}
	if l := in.Limits; l != nil {
		body["limits"] = map[string]any{"waits_ms": append([]int64{}, l.WaitsMS...), "attempts": l.Attempts, "timeout_ms": l.TimeoutMS}
	}
	return send[Profile](ctx, p.c, http.MethodPut, "/v1/profiles/"+seg(name), body)
}

// Get reads a profile.
func (p Profiles) Get(ctx context.Context, name string) (Profile, error) {
	return get[Profile](ctx, p.c, "/v1/profiles/"+seg(name), nil)
}

// List returns all profiles by name.
func (p Profiles) List(ctx context.Context) ([]Profile, error) {
	list, err := get[struct {
		Items []Profile `json:"items"`
	}](ctx, p.c, "/v1/profiles", nil)
	return list.Items, err
}

// Apply is Client.ApplyWebhooks, and also returns the plan of the list's profiles.
func (p Profiles) Apply(ctx context.Context, in WebhookList) (WebhookPlan, error) {
	return send[WebhookPlan](ctx, p.c, http.MethodPost, "/v1/webhooks/apply", in)
}

// Delete deletes a profile that no endpoint uses.
func (p Profiles) Delete(ctx context.Context, name string) error {
	_, err := send[struct{}](ctx, p.c, http.MethodDelete, "/v1/profiles/"+seg(name), nil)
	return err
}
