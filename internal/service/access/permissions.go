package access

import (
	"regexp"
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

// ShownPermissions reverses storedPermissions.
func ShownPermissions(stored []string) []string {
	names := slices.Clone(stored)
	for i, name := range names {
		names[i] = strings.TrimPrefix(name, narrowPrefix)
	}
	return names
}

// PlatformOnly reports whether only a platform key can have a permission.
func PlatformOnly(name string) bool {
	return name == surehook.PermAdmin || slices.Contains(narrowPermissions, name)
}

// permissions is every permission except the narrow ones, which admin includes, and operation.PermReveal.
var permissions = []string{surehook.PermEventsWrite, surehook.PermEventsPull, surehook.PermWebhooksManage, surehook.PermRead, surehook.PermAdmin}

var (
	otherPermission = regexp.MustCompile(`^[a-z][a-z0-9_-]*(:[a-z0-9_.-]+)+$`)
	ourPermission   = regexp.MustCompile(`^(events|webhooks):`) // an unknown name with these prefixes is a typo
)

// validPermission reports whether name is a built-in permission or a well-formed custom one.
func validPermission(name string) bool {
	if name == operation.PermReveal {
		return true
	}
	return slices.Contains(permissions, name) || len(name) <= 64 && otherPermission.MatchString(name) && !ourPermission.MatchString(name)
}

// CheckPermission returns an error for the field at path unless name is a valid permission.
func CheckPermission(path, name string) error {
	if !validPermission(name) {
		return surehook.Invalid(path, "must be events:write, events:pull, webhooks:manage, webhooks:reveal, read, admin or a custom permission with a colon, such as mail:read")
	}
	return nil
}

// KeyPermissions returns the built-in permissions of API keys, except operation.PermReveal.
func KeyPermissions() []string { return slices.Concat(permissions, narrowPermissions) }
