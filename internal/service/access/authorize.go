package access

import (
	"slices"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/operation"
)

// Authorize returns a *PermissionError unless the caller's permissions and scope satisfy a rule.
func (c *Principal) Authorize(access operation.Access) error {
	if !c.permitted(access) {
		return c.missingPermission(access)
	}
	if c.narrowestScope() < access.Scope {
		return &PermissionError{Scope: "platform", admitsPartners: access.Scope == operation.PartnerScope}
	}
	return nil
}

// permitted is the part of Authorize that does not depend on the caller's scope.
func (c *Principal) permitted(access operation.Access) bool {
	return slices.ContainsFunc(access.AnyOf, c.granted) || c.hasCapability(access.Capability)
}

// narrowestScope returns the most restrictive scope that admits the caller.
func (c *Principal) narrowestScope() operation.Scope {
	switch {
	case c.Tenant() != "":
		return operation.AnyScope
	case c.Partner() != "":
		return operation.PartnerScope
	}
	return operation.PlatformScope
}

// granted is May for the permissions that operations require. May compares names literally,
// which is right for the custom permissions that event types require.
func (c *Principal) granted(name string) bool { return c.May(storedPermission(name)) }

// Allowed reports whether the caller's permissions and scope allow an operation.
func (c *Principal) Allowed(op *operation.Spec) bool { return c.Authorize(op.Access) == nil }

// KeyAllows is Principal.Allowed for a page that has only its session's key, and decides what to offer.
func KeyAllows(key *storage.APIKey, op *operation.Spec) bool {
	return (&Principal{Key: key}).Allowed(op)
}

// missingPermission refuses a caller that has none of an operation's permissions.
func (c *Principal) missingPermission(access operation.Access) error {
	refused := &PermissionError{Required: access.AnyOf[0]}
	if c.usesCapabilities() {
		refused.capability = string(access.Capability)
	}
	if !c.IsPlatform() {
		return refused
	}
	for _, name := range narrowPermissions {
		if slices.Contains(access.AnyOf, name) {
			refused.alternative = name
			refused.hasCustom = c.May(name)
		}
	}
	return refused
}
