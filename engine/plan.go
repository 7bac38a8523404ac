package engine

import (
	"context"

	"github.com/surehook/surehook"
)

// CheckWebhook validates w as CreateWebhook does, and stores nothing. It returns the number
// of endpoints that the scope may have, or 0 for any number.
func (e *Engine) CheckWebhook(ctx context.Context, w Webhook) (limit int, err error) {
	return e.editor.CheckWebhook(ctx, w)
}

// CheckUpdate validates p as UpdateWebhook does, and stores nothing. It returns the
// endpoint as p would leave it.
func (e *Engine) CheckUpdate(ctx context.Context, id string, p Patch) (*surehook.Endpoint, error) {
	return e.editor.CheckUpdate(ctx, id, p)
}

// IsCurrentSecret reports whether an endpoint signs with a secret. It fails if the secret
// is not valid for the endpoint.
func (e *Engine) IsCurrentSecret(ep *surehook.Endpoint, secret string) (bool, error) {
	return e.rotator.IsCurrentSecret(ep, secret)
}

// PatchTo returns the patch that gives an endpoint the settings that CreateWebhook would give
// w, defaults included. It leaves out the secret, the UID and whether the endpoint is enabled.
// It fails if w differs from the endpoint in a setting that cannot change.
func (e *Engine) PatchTo(ep *surehook.Endpoint, w Webhook) (Patch, error) {
	return e.editor.PatchTo(ep, w)
}
