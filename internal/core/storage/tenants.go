package storage

import (
	"context"

	"github.com/surehook/surehook"
)

// TenantUpdater changes some fields of a tenant.
type TenantUpdater interface {
	// UpdateTenant applies change to the stored tenant, or to a new one, in one
	// transaction. change may set Name, Partner and EventsDays, and may run again
	// if the transaction is retried.
	UpdateTenant(ctx context.Context, id string, change func(*surehook.Tenant), a *surehook.AuditEntry) (*surehook.Tenant, error)
}

// publicTenants reads and then writes, which is atomic only if the caller excludes other writers.
type publicTenants struct{ store surehook.Tenants }

func (p publicTenants) UpdateTenant(ctx context.Context, id string, change func(*surehook.Tenant), a *surehook.AuditEntry) (*surehook.Tenant, error) {
	t, err := p.store.Tenant(ctx, id)
	if surehook.CodeOf(err) == surehook.NotFound {
		t, err = &surehook.Tenant{ID: id}, nil
	}
	if err != nil {
		return nil, err
	}
	change(t)
	return t, p.store.PutTenant(ctx, t, a)
}
