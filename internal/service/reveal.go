package service

import (
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/profile"
)

// RevealsSecrets reports whether the caller may read the signing secrets of a profile's endpoints.
func (c *Principal) RevealsSecrets(profileName string) bool {
	return profileName == profile.Svix.Name && c.Allowed(operation.RevealSecret)
}
