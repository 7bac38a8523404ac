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

// TenantIndex finds tenants in ways that surehook.Store cannot.
type TenantIndex interface {
	// ByIDs returns the registered tenants among some IDs, in any order.
	ByIDs(ctx context.Context, ids []string) ([]*surehook.Tenant, error)
	// Unregistered examines the n tenants with endpoints whose IDs follow after, and returns
	// the IDs that have no record. next is the last ID examined, or empty if none follows.
	Unregistered(ctx context.Context, after string, n int) (ids []string, next string, err error)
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
