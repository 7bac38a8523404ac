package forward

import (
	"cmp"
	"context"
	"fmt"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/core/event/bodyformat"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/wire/profiles"
	"github.com/surehook/surehook/profile"
)

// UnsupportedError refuses an Options.Like whose requests cannot be made from an inbox.
type UnsupportedError struct{ Reason string }

func (e *UnsupportedError) Error() string { return "--like: " + e.Reason }

// readModel reads the endpoint of Options.Like, and reports what will differ from its requests.
func readModel(ctx context.Context, opt *Options) (*client.Webhook, error) {
	like, err := opt.API.Webhook(ctx, opt.Like)
	if err != nil {
		return nil, err
	}
	switch {
	case like.Target == "pull" || like.Destination != nil:
		return nil, &UnsupportedError{"this endpoint does not send webhook requests"}
	case like.Batch != nil:
		return nil, &UnsupportedError{"this endpoint sends batches, but forward sends one event at a time"}
	case bodyformat.Of(&surehook.Endpoint{Profile: like.Profile, Transform: like.Transform, Headers: like.Headers}).Kind != bodyformat.JSON:
		return nil, &UnsupportedError{"this endpoint's transform does not make JSON, which is all that an inbox holds"}
	case profiles.IsCustom(like.Profile) && like.ProfileDefinition == nil:
		return nil, &UnsupportedError{"this endpoint's profile " + like.Profile + " does not exist"}
	}
	if like.RequestTransform != "" {
		opt.Notify("The endpoint's request transform is not applied.")
	}
	if like.OAuth2 != nil || like.BasicAuth != nil || like.TLS != nil {
		opt.Notify("The endpoint's OAuth 2.0, basic authentication and TLS settings are not used: the server never reveals their secrets.")
	}
	if like.Signature == "v1a" {
		opt.Notify("The endpoint signs with Ed25519 (v1a), but these requests have an HMAC signature (v1).")
	}
	return &like, nil
}

// inboxInput returns the pull endpoint whose events have the bodies to send. like may be nil.
func inboxInput(opt *Options, like *client.Webhook, session client.Session) (client.WebhookInput, error) {
	in := client.WebhookInput{Target: "pull", SessionID: session.ID, EventTypes: opt.Types, Description: description, Profile: opt.Profile}
	switch {
	case like != nil:
		if like.PartnerID != nil && like.TenantID == nil && session.PartnerID == nil {
			return in, &UnsupportedError{"this endpoint belongs to a partner; use that partner's API key"}
		}
		in.TenantID = text(like.TenantID)
		in.Profile = like.Profile
		in.Envelope = like.Envelope
		in.Subjects = like.Subjects
		in.IdentityIDs = like.IdentityIDs
		in.Filter = like.Filter
		in.Transform = like.Transform
		if in.EventTypes == nil {
			in.EventTypes = like.EventTypes
		}
		// Only a platform key may choose a custom profile, and the inbox needs only its envelope.
		if like.ProfileDefinition != nil {
			in.Profile = profile.Standard.Name
		}
	case opt.Draft != nil:
		in.Profile = profile.Standard.Name
		in.Envelope = string(opt.Draft.Envelope)
	case opt.Profile == "" && svixid.Valid(svixid.App, text(session.TenantID)):
		in.Profile = profile.Svix.Name // as in the portal
	}
	return in, nil
}

// localEndpoint returns the endpoint whose requests are sent to opt.URL. like may be nil.
func localEndpoint(opt *Options, like, inbox *client.Webhook) (*surehook.Endpoint, error) {
	model := cmp.Or(like, inbox)
	e := &surehook.Endpoint{ID: model.ID, UID: model.UID, Tenant: text(model.TenantID), Partner: text(model.PartnerID), URL: withoutUser(opt.URL),
		Profile: model.Profile, Envelope: surehook.Envelope(model.Envelope), Method: cmp.Or(model.HTTPMethod, model.Method), Headers: model.Headers}
	definition := model.ProfileDefinition
	if opt.Draft != nil {
		e.Profile = "draft"
		definition = opt.Draft
	}
	var err error
	if definition != nil {
		e.ProfileDefinition, err = profiles.Normalize(definition)
	}
	if err != nil || profiles.Missing(e) {
		return nil, fmt.Errorf("the profile %q is unknown; use the same version of surehook as the server", e.Profile)
	}
	if s := model.SecondarySignature; s != nil {
		e.Credentials.SecondarySignature = &surehook.SecondarySignature{Format: s.Format, Header: s.Header, Secret: opt.Secret,
			Algorithm: s.Algorithm, Encoding: s.Encoding, Prefix: s.Prefix, TimestampHeader: s.TimestampHeader, Content: s.Content}
	}
	return e, nil
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}
