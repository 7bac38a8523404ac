package engine

import (
	"context"
)

// TenantID returns the tenant that a name means. An application's uid means that application,
// unless endpoints exist under the name itself. Any other name is an ID. Other methods
// take IDs only.
func (e *Engine) TenantID(ctx context.Context, name string) (string, error) {
	return e.names.TenantID(ctx, name)
}

// CachedTenantID is TenantID for publishing. It learns of another node's uids with the
// configuration, which changes when an application gets an endpoint.
func (e *Engine) CachedTenantID(ctx context.Context, name string) (string, error) {
	return e.names.CachedTenantID(ctx, name)
}
