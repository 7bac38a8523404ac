// Package tenantstore extends surehook.Tenants, which cannot change, with atomic
// partial updates.
package tenantstore

import (
	"context"

	"github.com/surehook/surehook"
)

// Updater is implemented by both built-in stores.
type Updater interface {
	// UpdateTenant applies change to the stored tenant, or to a new one, in one
	// transaction. change may set Name, Partner and EventsDays, and may run again
	// if the transaction is retried.
	UpdateTenant(ctx context.Context, id string, change func(*surehook.Tenant), a *surehook.AuditEntry) (*surehook.Tenant, error)
}

// Update uses the store's Updater. For other stores it reads and then writes, which
// is atomic only if the caller excludes other writers.
func Update(ctx context.Context, s surehook.Tenants, id string, change func(*surehook.Tenant), a *surehook.AuditEntry) (*surehook.Tenant, error) {
	if u, ok := s.(Updater); ok {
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
