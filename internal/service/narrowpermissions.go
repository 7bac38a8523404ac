package service

import (
	"slices"
	"strings"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
)

// narrowPermissions each grant one part of admin to a platform key.
var narrowPermissions = []string{surehook.PermPortalCreate, surehook.PermCatalogWrite}

// narrowPrefix marks a narrow permission in a stored key. Earlier releases accept the bare
// names as custom permissions, even during a rolling upgrade, and those keys must gain nothing.
// No release accepts a space in a permission, so only CreateKey can store the marked name.
const narrowPrefix = "platform "

// storedPermission returns the form in which a key holds a permission.
func storedPermission(name string) string {
	if slices.Contains(narrowPermissions, name) {
		return narrowPrefix + name
	}
	return name
}

// storedPermissions returns the sorted permissions of a new key.
func storedPermissions(names []string) []string {
	return apitypes.MapSlice(slices.Compact(slices.Sorted(slices.Values(names))), storedPermission)
}

// shownPermissions reverses storedPermissions.
func shownPermissions(stored []string) []string {
	names := slices.Clone(stored)
	for i, name := range names {
		names[i] = strings.TrimPrefix(name, narrowPrefix)
	}
	return names
}

// platformOnly reports whether only a platform key can have a permission.
func platformOnly(name string) bool {
	return name == surehook.PermAdmin || slices.Contains(narrowPermissions, name)
}

// granted is May for the permissions that operations require. May compares names literally,
// which is right for the custom permissions that event types require.
func (c *Principal) granted(name string) bool { return c.May(storedPermission(name)) }

// Allowed reports whether the caller's permissions and scope allow an operation.
func (c *Principal) Allowed(op *operation.Spec) bool { return c.authorize(op.Access) == nil }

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
