package service

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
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
	if name == c.Tenant() || c.tenants == nil {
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

// publishScope is scope without a read of the store for each event. It refuses a key whose
// tenant has become a uid: its events would reach no endpoint.
func (c *Principal) publishScope(name string) (string, error) {
	if own := c.Tenant(); own != "" {
		id, err := c.tenants.CachedTenantID(context.Background(), own)
		if err != nil {
			return "", err
		}
		if id != own {
			return "", surehook.Errorf(surehook.Conflict, "this API key's tenant %q is now the uid of an application; create a new key for it", own)
		}
	}
	return c.scopeBy(name, tenantDirectory.CachedTenantID)
}

func (c *Principal) scopeBy(name string, lookup tenantLookup) (string, error) {
	if name == "" {
		return c.Tenant(), nil
	}
	id, err := c.resolve(name, lookup)
	if err != nil {
		return "", err
	}
	if !c.Sees(id) {
		return "", &PermissionError{Required: surehook.PermAdmin, Scope: "platform"}
	}
	return id, nil
}

const deletedUIDSetting = storage.DeletedUIDSetting

// rememberUID keeps the ID of an application that is being deleted, because its events remain.
func (s *Service) rememberUID(ctx context.Context, app *surehook.Tenant) error {
	if app.UID == "" || app.UID == app.ID {
		return nil
	}
	_, err := s.store.PutSetting(ctx, deletedUIDSetting+app.UID, []byte(app.ID), true)
	return err
}

// refuseDeletedUID fails if a name was the uid of a deleted application.
func (s *Service) refuseDeletedUID(ctx context.Context, name string) error {
	id, err := s.store.Setting(ctx, deletedUIDSetting+name)
	if err != nil {
		return storage.IgnoreNotFound(err)
	}
	if _, err := s.store.Tenant(ctx, name); surehook.CodeOf(err) != surehook.NotFound {
		return err // nil if the name belongs to a new tenant
	}
	return surehook.Invalid("tenant_id", "was the uid of a deleted application; use its ID, "+string(id))
}
