package engine

import (
	"context"
	"fmt"
	"strings"

	"github.com/surehook/surehook/internal/core/svixid"
)

// TenantID returns the tenant that a name means. An application's uid means that application,
// unless endpoints exist under the name itself. Any other name is an ID. Other methods
// take IDs only.
func (e *Engine) TenantID(ctx context.Context, name string) (string, error) {
	if e.isTenantID(name) {
		return name, nil
	}
	id, _, err := e.readTenantID(ctx, name)
	return id, err
}

// CachedTenantID is TenantID for publishing. It learns of another node's uids with the
// configuration, which changes when an application gets an endpoint.
func (e *Engine) CachedTenantID(ctx context.Context, name string) (string, error) {
	if e.isTenantID(name) {
		return name, nil
	}
	cache := e.applicationCache()
	if cache.noUIDs.Load() {
		return name, nil
	}
	if id, ok := cache.tenantIDs.Load(name); ok {
		return id.(string), nil
	}
	id, anyUID, err := e.readTenantID(ctx, name)
	if err != nil {
		return "", err
	}
	cache.noUIDs.Store(!anyUID)
	cache.tenantIDs.Store(strings.Clone(name), strings.Clone(id))
	return id, nil
}

// isTenantID reports whether a name is known to be an ID without reading the store.
func (e *Engine) isTenantID(name string) bool {
	return name == "" || e.index.HasEndpoints(name) || svixid.CheckUID("", svixid.App, name) != nil
}

func (e *Engine) readTenantID(ctx context.Context, name string) (id string, anyUID bool, err error) {
	if e.caps.Applications == nil {
		return name, false, nil // a custom store has no uids
	}
	id, anyUID, err = e.caps.Applications.TenantID(ctx, name)
	if err != nil {
		return "", false, fmt.Errorf("finding the tenant: %w", err)
	}
	return id, anyUID, nil
}

// forgetTenantID follows the creation of an application, whose uid may be cached as an ID.
func (e *Engine) forgetTenantID(uid *string) {
	if uid == nil {
		return
	}
	cache := e.applicationCache()
	cache.noUIDs.Store(false)
	cache.tenantIDs.Delete(*uid)
}
