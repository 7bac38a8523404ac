package service

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/danielgtaylor/huma/v2"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/service/apitypes"
)

// Feature is a part of the portal that a link can turn off.
type Feature string

// The features that a portal link can turn off.
const (
	FeatureTransforms        Feature = endpointsettings.Transforms     // the expressions and their previews
	FeatureAuthentication    Feature = endpointsettings.Authentication // receiver credentials
	FeatureDestinations      Feature = endpointsettings.Destinations   // SQS, S3 and EventBridge
	FeatureOperationalEvents Feature = "operational_events"            // the surehook:* event types
)

// featureNames has each feature's name in error messages.
var featureNames = map[Feature]string{
	FeatureTransforms:        "filters and transforms",
	FeatureAuthentication:    "receiver authentication settings",
	FeatureDestinations:      "AWS destinations",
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

// TransformSchema implements huma.SchemaTransformer.
func (PortalLinkInput) TransformSchema(_ huma.Registry, s *huma.Schema) *huma.Schema {
	features := s.Properties["disabled_features"]
	features.Description = fmt.Sprintf("Features that the customer can neither set nor change: transforms (%s), authentication (%s), "+
		"destinations (AWS) and operational_events (surehook:* types). Endpoints keep their existing settings.",
		strings.Join(endpointsettings.NamesIn(endpointsettings.Transforms), ", "),
		strings.Join(endpointsettings.NamesIn(endpointsettings.Authentication), ", "))
	return s
}

func checkFeatureNames(disabled []Feature) error {
	for i, f := range disabled {
		if featureNames[f] == "" {
			return surehook.Invalid(fmt.Sprintf("disabled_features[%d]", i), "must be transforms, authentication, destinations or operational_events")
		}
	}
	return nil
}

// Allows reports whether the caller may use a feature. It is false only for a portal
// session whose link turned the feature off.
func (c *Principal) Allows(f Feature) bool { return !slices.Contains(c.disabled, f) }

// require refuses a feature that is turned off for the caller.
func (c *Principal) require(f Feature) error {
	if c.Allows(f) {
		return nil
	}
	return surehook.Errorf(surehook.Forbidden, "%s are turned off in this portal", featureNames[f])
}

// requireIf is require for a request that may not use the feature at all.
func (c *Principal) requireIf(used bool, f Feature) error {
	if !used {
		return nil
	}
	return c.require(f)
}

// A link with disabled features stores them among its permissions, and stores each real
// permission with a prefix. A node of an earlier release recognizes none of these
// entries, so it grants the session nothing. No permission's name contains "=".
const (
	disabledPrefix = "disabled="
	grantedPrefix  = "granted="
)

// encodePortalRights returns the Permissions of a link's Session.
func encodePortalRights(perms []string, disabled []Feature) []string {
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

// decodePortalRights reverses encodePortalRights. It refuses a feature of a later release,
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
			return nil, nil, errSession
		}
		disabled = append(disabled, f)
	}
	return perms, disabled, nil
}

// checkFeatures refuses a new endpoint that uses a disabled feature.
func (c *Principal) checkFeatures(b *WebhookInput) error {
	for _, f := range c.disabled {
		if endpointsettings.Uses(b, string(f)) {
			return c.require(f)
		}
	}
	return c.requireIf(slices.ContainsFunc(b.EventTypes.Value, surehook.IsOperational), FeatureOperationalEvents)
}

// restrictPatch refuses an update that sets or changes a disabled feature. It also takes
// the removal of such a setting out of the patch, because a form that hides a field
// submits it as empty.
func (c *Principal) restrictPatch(ep *surehook.Endpoint, b *WebhookPatch) error {
	for _, f := range c.disabled {
		if err := c.keepSettings(f, ep, b); err != nil {
			return err
		}
	}
	return cmp.Or(c.keepReceiver(ep, b.URL), c.keepOperationalTypes(ep, b))
}

// keepSettings removes a disabled feature's settings from a patch. It accepts only null, an
// empty text and the stored text.
func (c *Principal) keepSettings(f Feature, ep *surehook.Endpoint, b *WebhookPatch) error {
	for _, setting := range endpointsettings.Of(string(f)) {
		field := setting.In(b)
		value, changes := field.Interface().(apitypes.AnyOptional).Given()
		if text, ok := value.(string); ok && changes {
			changes = text != "" && text != setting.In(ep).String()
		}
		if changes {
			return c.require(f)
		}
		field.SetZero()
	}
	return nil
}

// keepReceiver ties stored secrets and destinations to their URL. Other customers move an
// endpoint by entering the secrets again, which this one cannot do.
func (c *Principal) keepReceiver(ep *surehook.Endpoint, url *string) error {
	if url == nil || *url == ep.URL {
		return nil
	}
	if !c.Allows(FeatureAuthentication) && presentsSecret(ep.Credentials) && !credential.SameOrigin(ep.URL, *url) {
		return surehook.Invalid("url", "must keep its scheme, host and port, because the endpoint has credentials that cannot be changed in this portal")
	}
	return c.requireIf(ep.Credentials.Destination != nil, FeatureDestinations) // the URL names the queue or the bucket
}

// presentsSecret reports whether requests authenticate with a token, a password or a private key.
func presentsSecret(stored surehook.Credentials) bool {
	return stored.OAuth2 != nil || stored.BasicAuth != nil || stored.TLS != nil && stored.TLS.PrivateKey != ""
}

func (c *Principal) keepOperationalTypes(ep *surehook.Endpoint, b *WebhookPatch) error {
	if c.Allows(FeatureOperationalEvents) || !b.EventTypes.Set {
		return nil
	}
	types := slices.Clone(*b.EventTypes.Patch([]string{"*"}))
	for _, name := range types {
		if surehook.IsOperational(name) && !slices.Contains(ep.EventTypes, name) {
			return c.require(FeatureOperationalEvents)
		}
	}
	for _, name := range ep.EventTypes {
		if surehook.IsOperational(name) && !slices.Contains(types, name) {
			types = append(types, name)
		}
	}
	b.EventTypes = apitypes.Optional[[]string]{Set: true, Value: types}
	return nil
}

// checkPreviewFeatures refuses a preview that uses a disabled feature. ep has the expressions
// to evaluate. The verdict of a saved filter stays available, because it explains why an
// event was not sent.
func (c *Principal) checkPreviewFeatures(ep *surehook.Endpoint, in *PreviewInput) error {
	restricted := *ep
	restricted.Filter = in.Filter.Value
	expressions := endpointsettings.Uses(&restricted, endpointsettings.Transforms)
	operational := in.Event != nil && surehook.IsOperational(in.Event.Type)
	return cmp.Or(c.requireIf(expressions, FeatureTransforms), c.requireIf(operational, FeatureOperationalEvents))
}
