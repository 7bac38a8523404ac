package engine

import (
	"context"
)

// TenantSuspended reports whether the tenant with an ID or uid is suspended. A change on
// another node is known here within 5 seconds, and usually at once.
func (e *Engine) TenantSuspended(ctx context.Context, name string) (bool, error) {
	return e.suspensions.TenantSuspended(ctx, name)
}

// UntilSuspended returns a context that is canceled when the tenant with an ID is suspended.
// The caller must call the cancel function.
func (e *Engine) UntilSuspended(ctx context.Context, tenant string) (context.Context, context.CancelFunc) {
	return e.suspensions.UntilSuspended(ctx, tenant)
}
