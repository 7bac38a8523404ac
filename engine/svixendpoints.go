package engine

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// MaxApplicationEndpoints replaces a lower Options.MaxWebhooks for endpoints with the svix
// profile whose tenant was created through the Svix API.
const MaxApplicationEndpoints = 1000

// SvixWebhook is an endpoint to create with the svix profile. Its tenant must be registered.
type SvixWebhook struct {
	Webhook
	ID, UID   string
	CreatedAt *time.Time // nil: now
}

// CreateSvixWebhook registers an endpoint. ReadSecret returns its secret.
func (e *Engine) CreateSvixWebhook(ctx context.Context, w SvixWebhook, by Actor) (*surehook.Endpoint, error) {
	return e.editor.CreateSvixWebhook(ctx, w, by)
}

// CheckSvixWebhook validates w as CreateSvixWebhook does, and stores nothing. It returns the
// canonical URL and the number of endpoints that the tenant may have, or 0 for any number.
func (e *Engine) CheckSvixWebhook(ctx context.Context, w SvixWebhook) (url string, limit int, err error) {
	return e.editor.CheckSvixWebhook(ctx, w)
}
