package access

import (
	"context"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/profile"
)

// RevealsSecrets reports whether the caller may read the signing secrets of a profile's endpoints.
func (c *Principal) RevealsSecrets(profileName string) bool {
	if profileName == profile.Svix.Name {
		return c.Allowed(operation.RevealSecret)
	}
	return profiles.Revealable(profileName) && c.May(operation.PermReveal)
}

// ReadSecret returns the secret of an endpoint that the caller sees, and records that in the audit log.
func (p *Policy) ReadSecret(ctx context.Context, c *Principal, ep *surehook.Endpoint) (string, error) {
	if ep.Profile == profile.Svix.Name {
		return p.e.ReadSecret(ctx, ep.ID, c.Actor())
	}
	if !c.RevealsSecrets(ep.Profile) {
		return "", surehook.Errorf(surehook.Forbidden,
			"a secret can be read back only with the svix profile, or with the permission %s and the standard profile or a custom one", operation.PermReveal)
	}
	return p.parts.RevealSecret(ctx, ep.ID, c.Key.ID, c.RequestID)
}

// Readable returns an endpoint without the expressions that the caller may not read.
func (c *Principal) Readable(e *surehook.Endpoint) *surehook.Endpoint {
	if c.EditsTransforms() {
		return e
	}
	return endpointsettings.Conceal(e)
}

// ForManagers hides text that may contain a receiver's token from keys without webhooks:manage.
func (c *Principal) ForManagers(text string) string {
	if text == "" || c.EditsEndpoints() {
		return text
	}
	return credential.Hidden
}

// PermitProfileChoice refuses a custom profile for a new endpoint, unless the caller is the platform.
// Naming the default is no choice.
func (p *Policy) PermitProfileChoice(ctx context.Context, c *Principal, name string) error {
	if c.IsPlatform() || !profiles.IsCustom(name) {
		return nil
	}
	byDefault, err := p.parts.Profiles.Resolve(ctx, "")
	if err != nil || byDefault.Name == name {
		return err
	}
	return p.refuseProfile(ctx, name)
}

// PermitProfileChange refuses a move to or from a custom profile, unless the caller is the platform.
func (p *Policy) PermitProfileChange(ctx context.Context, c *Principal, ep *surehook.Endpoint, name *string) error {
	if c.IsPlatform() || name == nil || *name == ep.Profile {
		return nil
	}
	if profiles.IsCustom(ep.Profile) || profiles.IsCustom(*name) {
		return p.refuseProfile(ctx, *name)
	}
	return nil
}

// refuseProfile reports a profile that does not exist as a mistake, and any other as forbidden.
func (p *Policy) refuseProfile(ctx context.Context, name string) error {
	if _, err := p.parts.Profiles.Resolve(ctx, name); err != nil {
		return err
	}
	return surehook.Errorf(surehook.Forbidden, "profile: only a platform key can choose or leave a custom profile")
}

// PermitTest limits a caller who cannot edit endpoints to the catalog's examples. Without the
// secret, that caller must not get its own content signed, nor enable an endpoint by a test.
func (p *Policy) PermitTest(ctx context.Context, c *Principal, ep *surehook.Endpoint, event engine.TestEvent) error {
	switch {
	case c.EditsEndpoints():
		return nil
	case event.Data != nil:
		return surehook.Errorf(surehook.Forbidden, "a test with your own data requires the capability ManageEndpoint")
	case event.Headers != nil:
		return surehook.Errorf(surehook.Forbidden, "a test with your own headers requires the capability ManageEndpoint")
	case endpointstate.Of(ep).Has(endpointstate.Untested):
		return surehook.Errorf(surehook.Forbidden, "a test would enable this endpoint, which requires the capability ManageEndpoint")
	case event.Type == "":
		return nil
	}
	types, err := p.VisibleTypes(ctx, c)
	if err != nil {
		return err
	}
	for _, t := range surehook.OperationalEventTypes() {
		types = append(types, &t)
	}
	if !slices.ContainsFunc(types, func(t *surehook.EventType) bool { return t.Name == event.Type }) {
		return surehook.Invalid("type", "must be an event type in the catalog")
	}
	return nil
}
