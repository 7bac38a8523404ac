package service

import (
	"context"

	"github.com/surehook/surehook"
)

// tenantDirectory is the part of the engine that knows the tenants.
type tenantDirectory interface {
	Partner(tenant string) string
	TenantID(ctx context.Context, name string) (string, error)
	CachedTenantID(ctx context.Context, name string) (string, error)
}

// tenantID returns the ID of the tenant that a request names by ID or uid. Every tenant
// in an input goes through it, or through scope.
func (c *Principal) tenantID(name string) (string, error) {
	return c.resolve(name, tenantDirectory.TenantID)
}

type tenantLookup func(tenantDirectory, context.Context, string) (string, error)

func (c *Principal) resolve(name string, lookup tenantLookup) (string, error) {
	if name == c.tenant() || c.tenants == nil {
		return name, nil
	}
	return lookup(c.tenants, context.Background(), name) // the store limits the time of a read
}

// scope returns the tenant that a request is about: the key's own, or the one that it names.
// It is empty for all tenants that the key sees. Another tenant is refused in the same words
// whether it exists or not.
func (c *Principal) scope(name string) (string, error) {
	return c.scopeBy(name, tenantDirectory.TenantID)
}

// publishScope is scope without a read of the store for each event.
func (c *Principal) publishScope(name string) (string, error) {
	return c.scopeBy(name, tenantDirectory.CachedTenantID)
}

func (c *Principal) scopeBy(name string, lookup tenantLookup) (string, error) {
	if name == "" {
		return c.tenant(), nil
	}
	id, err := c.resolve(name, lookup)
	if err != nil {
		return "", err
	}
	if !c.sees(id) {
		return "", &PermissionError{Required: surehook.PermAdmin, Scope: "platform"}
	}
	return id, nil
}
