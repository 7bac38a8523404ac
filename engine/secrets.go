package engine

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// MaxOverlap bounds how long a rotated secret goes on signing, whatever the
// profile.
const MaxOverlap = 168 * time.Hour

// RotateSecret gives an endpoint a new secret. The old one signs beside it for
// overlap; 0 ends it at once.
func (e *Engine) RotateSecret(ctx context.Context, id string, overlap time.Duration, by Actor) (*surehook.Endpoint, string, error) {
	return e.rotator.rotate(ctx, id, "", overlap, by)
}

// RotateSecretTo is RotateSecret with a secret supplied by the caller, under the
// same rules as Webhook.Secret. If secret is empty, a new one is generated.
func (e *Engine) RotateSecretTo(ctx context.Context, id, secret string, overlap time.Duration, by Actor) (*surehook.Endpoint, string, error) {
	return e.rotator.RotateSecretTo(ctx, id, secret, overlap, by)
}

// SetSecret gives an endpoint a secret that somebody else made, in place of the
// old one, at once.
func (e *Engine) SetSecret(ctx context.Context, id, secret string, by Actor) error {
	_, _, err := e.rotator.rotate(ctx, id, secret, 0, by)
	return err
}

// RevokePrevious ends a rotation's overlap at once. Doing it twice is fine.
func (e *Engine) RevokePrevious(ctx context.Context, id string, by Actor) (*surehook.Endpoint, error) {
	return e.rotator.RevokePrevious(ctx, id, by)
}
