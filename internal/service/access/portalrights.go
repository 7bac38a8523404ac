package access

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
)

// Feature is a part of the portal that a link can turn off.
type Feature string

// The features that a portal link can turn off.
const (
	FeatureTransforms        Feature = endpointsettings.Transforms     // the expressions and their previews
	FeatureAuthentication    Feature = endpointsettings.Authentication // receiver credentials
	FeatureDestinations      Feature = endpointsettings.Destinations   // SQS, S3 and EventBridge
	FeatureFormats           Feature = endpointsettings.Formats        // the body format, signature scheme, method and batches
	FeatureLimits            Feature = "limits"                        // the timeout, retries, rate and concurrency
	FeatureOperationalEvents Feature = "operational_events"            // the surehook:* event types
)

// featureNames has each feature's name in error messages.
var featureNames = map[Feature]string{
	FeatureTransforms:        "filters and transforms",
	FeatureAuthentication:    "receiver authentication settings",
	FeatureDestinations:      "AWS destinations",
	FeatureFormats:           "request format settings",
	FeatureLimits:            "delivery limits",
	FeatureOperationalEvents: "operational events",
}

// Schema implements huma.SchemaProvider.
func (Feature) Schema(huma.Registry) *huma.Schema {
	schema := &huma.Schema{Type: huma.TypeString}
	for _, f := range slices.Sorted(maps.Keys(featureNames)) {
		schema.Enum = append(schema.Enum, string(f))
	}
	return schema
}

// CheckFeatureNames refuses a new link's unknown features.
func CheckFeatureNames(disabled []Feature) error {
	for i, f := range disabled {
		if featureNames[f] == "" {
			return surehook.Invalid(fmt.Sprintf("disabled_features[%d]", i), "must be transforms, authentication, destinations, formats, limits or operational_events")
		}
	}
	return nil
}

// Allows reports whether the caller may use a feature. It is false only for a portal
// session whose link turned the feature off.
func (c *Principal) Allows(f Feature) bool { return !slices.Contains(c.disabled, f) }

// DisabledFeatures returns the features that the caller's portal link turned off.
func (c *Principal) DisabledFeatures() []Feature { return slices.Clone(c.disabled) }

// Require refuses a feature that is turned off for the caller.
func (c *Principal) Require(f Feature) error {
	if c.Allows(f) {
		return nil
	}
	return surehook.Errorf(surehook.Forbidden, "%s are turned off in this portal", featureNames[f])
}

// RequireIf is require for a request that may not use the feature at all.
func (c *Principal) RequireIf(used bool, f Feature) error {
	if !used {
		return nil
	}
	return c.Require(f)
}

// A link with disabled features stores them among its permissions, and stores each real
// permission with a prefix. A node of an earlier release recognizes none of these
// entries, so it grants the session nothing. No permission's name contains "=".
const (
	disabledPrefix = "disabled="
	grantedPrefix  = "granted="
)

// EncodePortalRights returns the Permissions of a link's Session.
func EncodePortalRights(perms []string, disabled []Feature) []string {
	if len(disabled) == 0 {
		return perms
	}
	var stored []string
	for _, f := range slices.Compact(slices.Sorted(slices.Values(disabled))) {
		stored = append(stored, disabledPrefix+string(f))
	}
	for _, name := range perms {
		stored = append(stored, grantedPrefix+name)
	}
	return stored
}

// decodePortalRights reverses EncodePortalRights. It refuses a feature of a later release,
// which this node could not enforce.
func decodePortalRights(stored []string) (perms []string, disabled []Feature, err error) {
	if len(stored) == 0 || !strings.HasPrefix(stored[0], disabledPrefix) {
		return stored, nil, nil
	}
	for _, entry := range stored {
		if name, ok := strings.CutPrefix(entry, grantedPrefix); ok {
			perms = append(perms, name)
			continue
		}
		f := Feature(strings.TrimPrefix(entry, disabledPrefix))
		if featureNames[f] == "" {
			return nil, nil, ErrSession
		}
		disabled = append(disabled, f)
	}
	return perms, disabled, nil
}

// PortalPermissions are the permissions that a portal can have, besides the custom ones that
// event types require.
var PortalPermissions = []string{surehook.PermRead, surehook.PermWebhooksManage, surehook.PermEventsPull}

// CheckPortalPermissions refuses permissions that a link cannot have. Without admin, the
// caller can pass on webhooks:reveal and custom permissions only if it has them, because it
// could open the link itself.
func CheckPortalPermissions(c *Principal, names []string) error {
	for i, name := range names {
		if slices.Contains(PortalPermissions, name) {
			continue
		}
		builtIn := slices.Contains(permissions, name) || PlatformOnly(name)
		if builtIn || !validPermission(name) {
			return surehook.Invalid(fmt.Sprintf("permissions[%d]", i), "must be read, webhooks:manage, webhooks:reveal, events:pull or a custom permission such as mail:read")
		}
		if !c.May(surehook.PermAdmin) && !c.May(name) {
			return &PermissionError{Required: name}
		}
	}
	return nil
}
