package endpoints

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
)

// checkFeatures refuses a new endpoint that uses a disabled feature.
func checkFeatures(c *access.Principal, b *WebhookInput) error {
	for _, f := range c.DisabledFeatures() {
		if endpointsettings.Uses(b, string(f)) {
			return c.Require(f)
		}
	}
	if err := c.RequireIf(b.Limits.overrides(), access.FeatureLimits); err != nil {
		return err
	}
	return c.RequireIf(slices.ContainsFunc(b.EventTypes.Value, surehook.IsOperational), access.FeatureOperationalEvents)
}

// restrictPatch refuses an update that sets or changes a disabled feature. It also takes
// the removal of such a setting out of the patch, because a form that hides a field
// submits it as empty.
func restrictPatch(c *access.Principal, ep *surehook.Endpoint, b *WebhookPatch) error {
	for _, f := range c.DisabledFeatures() {
		if err := keepSettings(c, f, ep, b); err != nil {
			return err
		}
	}
	return cmp.Or(keepLimits(c, b), keepReceiver(c, ep, b.URL), keepOperationalTypes(c, ep, b))
}

// keepSettings removes a disabled feature's settings from a patch. It accepts only null, an
// empty text and the stored text.
func keepSettings(c *access.Principal, f access.Feature, ep *surehook.Endpoint, b *WebhookPatch) error {
	for _, setting := range endpointsettings.Of(string(f)) {
		field := setting.In(b)
		if !field.IsValid() { // only a new endpoint has this setting
			continue
		}
		value, changes := givenValue(field)
		if text, ok := value.(string); ok && changes {
			changes = text != "" && text != setting.In(ep).String()
		}
		if changes {
			return c.Require(f)
		}
		field.SetZero()
	}
	return nil
}

// givenValue returns the value in a field of a patch, which is an Optional or a pointer.
func givenValue(field reflect.Value) (value any, given bool) {
	if optional, ok := field.Interface().(apitypes.AnyOptional); ok {
		return optional.Given()
	}
	if field.IsNil() {
		return nil, false
	}
	return field.Elem().Interface(), true
}

// keepLimits is keepSettings for the limits.
func keepLimits(c *access.Principal, b *WebhookPatch) error {
	if c.Allows(access.FeatureLimits) {
		return nil
	}
	setsConcurrency := b.Concurrency != nil && *b.Concurrency != 0
	if setsConcurrency || b.Limits.Value.overrides() {
		return c.Require(access.FeatureLimits)
	}
	b.Limits = apitypes.Optional[Limits]{}
	b.Concurrency = nil
	return nil
}

// keepReceiver ties stored secrets and destinations to their URL. Other customers move an
// endpoint by entering the secrets again, which this one cannot do.
func keepReceiver(c *access.Principal, ep *surehook.Endpoint, url *string) error {
	if url == nil || *url == ep.URL {
		return nil
	}
	if !c.Allows(access.FeatureAuthentication) && presentsSecret(ep.Credentials) && !credential.SameOrigin(ep.URL, *url) {
		return surehook.Invalid("url", "must keep its scheme, host and port, because the endpoint has credentials that cannot be changed in this portal")
	}
	return c.RequireIf(ep.Credentials.Destination != nil, access.FeatureDestinations) // the URL names the queue or the bucket
}

// presentsSecret reports whether requests authenticate with a token, a password or a private key.
func presentsSecret(stored surehook.Credentials) bool {
	return stored.OAuth2 != nil || stored.BasicAuth != nil || stored.TLS != nil && stored.TLS.PrivateKey != ""
}

func keepOperationalTypes(c *access.Principal, ep *surehook.Endpoint, b *WebhookPatch) error {
	if c.Allows(access.FeatureOperationalEvents) || !b.EventTypes.Set {
		return nil
	}
	types := slices.Clone(*b.EventTypes.Patch([]string{"*"}))
	for _, name := range types {
		if surehook.IsOperational(name) && !slices.Contains(ep.EventTypes, name) {
			return c.Require(access.FeatureOperationalEvents)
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
func checkPreviewFeatures(c *access.Principal, ep *surehook.Endpoint, in *PreviewInput) error {
	restricted := *ep
	restricted.Filter = in.Filter.Value
	expressions := endpointsettings.Uses(&restricted, endpointsettings.Transforms)
	operational := in.Event != nil && surehook.IsOperational(in.Event.Type)
	return cmp.Or(c.RequireIf(expressions, access.FeatureTransforms), c.RequireIf(operational, access.FeatureOperationalEvents))
}
