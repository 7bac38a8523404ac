package service

import (
	"context"

	"github.com/surehook/surehook"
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
func (x Shared) ReadSecret(ctx context.Context, c *Principal, ep *surehook.Endpoint) (string, error) {
	if ep.Profile == profile.Svix.Name {
		return x.s.e.ReadSecret(ctx, ep.ID, c.Actor())
	}
	if !c.RevealsSecrets(ep.Profile) {
		return "", surehook.Errorf(surehook.Forbidden,
			"a secret can be read back only with the svix profile, or with the permission %s and the standard profile or a custom one", operation.PermReveal)
	}
	return x.s.parts.RevealSecret(ctx, ep.ID, c.Key.ID, c.RequestID)
}
