package engine

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// ReadSecret returns an endpoint's secret or public key, and writes an audit entry. The
// endpoint must have the svix profile, and must have had it when the secret was set.
func (e *Engine) ReadSecret(ctx context.Context, id string, by Actor) (string, error) {
	return e.rotator.ReadSecret(ctx, id, by)
}

// RotateSvixSecret is RotateSecretTo by Svix's rules, for that profile only: older keys
// keep their grace periods even if grace is 0, and the current secret may be given again.
func (e *Engine) RotateSvixSecret(ctx context.Context, id, secret string, grace time.Duration, by Actor) (ep *surehook.Endpoint, shown string, err error) {
	return e.rotator.RotateSvixSecret(ctx, id, secret, grace, by)
}
