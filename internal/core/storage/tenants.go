package storage

import (
	"context"

	"github.com/surehook/surehook"
)

// TenantUpdater is implemented by both built-in stores.
type TenantUpdater interface {
	// UpdateTenant applies change to the stored tenant, or to a new one, in one
	// transaction. change may set Name, Partner and EventsDays, and may run again
	// if the transaction is retried.
	UpdateTenant(ctx context.Context, id string, change func(*surehook.Tenant), a *surehook.AuditEntry) (*surehook.Tenant, error)
}

// UpdateTenant uses the store's TenantUpdater. For other stores it reads and then writes, which
// is atomic only if the caller excludes other writers.
func UpdateTenant(ctx context.Context, s surehook.Tenants, id string, change func(*surehook.Tenant), a *surehook.AuditEntry) (*surehook.Tenant, error) {
	if u, ok := s.(TenantUpdater); ok {
		return u.UpdateTenant(ctx, id, change, a)
	}
	t, err := s.Tenant(ctx, id)
	if surehook.CodeOf(err) == surehook.NotFound {
		t, err = &surehook.Tenant{ID: id}, nil
	}
	if err != nil {
		return nil, err
	}
	change(t)
	return t, s.PutTenant(ctx, t, a)
}
