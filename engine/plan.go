package engine

import (
	"cmp"
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpointsettings"
)

// CheckWebhook validates w as CreateWebhook does, and stores nothing. It returns the number
// of endpoints that the scope may have, or 0 for any number.
func (e *Engine) CheckWebhook(ctx context.Context, w Webhook) (limit int, err error) {
	return e.checkNew(ctx, e.endpoint(e.ids.newID("whk"), w), w)
}

func (e *Engine) checkNew(ctx context.Context, ep *surehook.Endpoint, w Webhook) (limit int, err error) {
	if err := e.prepare(ctx, ep, w); err != nil {
		return 0, err
	}
	if _, _, err := e.secret(ep, w.Secret); err != nil {
		return 0, err
	}
	return e.endpointLimit(ep), nil
}

// CheckUpdate validates p as UpdateWebhook does, and stores nothing. It returns the
// endpoint as p would leave it.
func (e *Engine) CheckUpdate(ctx context.Context, id string, p Patch) (*surehook.Endpoint, error) {
	update, err := e.updater(ctx, id, p)
	if err != nil {
		return nil, err
	}
	ep, err := e.store.Endpoint(ctx, id)
	if err != nil {
		return nil, err
	}
	if err := update(ep); err != nil {
		return nil, err
	}
	return ep, nil
}

// IsCurrentSecret reports whether an endpoint signs with a secret. It fails if the secret
// is not valid for the endpoint.
func (e *Engine) IsCurrentSecret(ep *surehook.Endpoint, secret string) (bool, error) {
	if ep.Pulled() {
		return false, surehook.Invalid("secret", "must be omitted: pulled events are not signed")
	}
	raw, _, err := e.secret(ep, secret)
	if err != nil {
		return false, err
	}
	return e.hasSecret(ep, raw), nil
}

// PatchTo returns the patch that gives an endpoint the settings that CreateWebhook would give
// w, defaults included. It leaves out the secret, the UID and whether the endpoint is enabled.
// It fails if w differs from the endpoint in a setting that cannot change.
func (e *Engine) PatchTo(ep *surehook.Endpoint, w Webhook) (Patch, error) {
	const fixed = "cannot be changed; create a new endpoint"
	want := e.endpoint(ep.ID, w)
	switch {
	case want.Pulled() != ep.Pulled():
		return Patch{}, surehook.Invalid("target", fixed)
	case want.Signature != ep.Signature:
		return Patch{}, surehook.Invalid("signature", fixed)
	case want.Urgency != ep.Urgency:
		return Patch{}, surehook.Invalid("urgency", fixed)
	}
	p := Patch{
		Limits:             &want.Limits,
		OAuth2:             cmp.Or(w.Credentials.OAuth2, &surehook.OAuth2{}),
		BasicAuth:          cmp.Or(w.Credentials.BasicAuth, &surehook.BasicAuth{}),
		TLS:                cmp.Or(w.Credentials.TLS, &surehook.ClientTLS{}),
		SecondarySignature: cmp.Or(w.Credentials.SecondarySignature, &surehook.SecondarySignature{}),
		Destination:        cmp.Or(w.Credentials.Destination, &surehook.Destination{}),
	}
	endpointsettings.Copy(&p, want, "url", "enabled", "uid")
	if w.URL != "" {
		p.URL = &w.URL
	}
	return p, nil
}
