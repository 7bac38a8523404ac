package storage

import (
	"context"

	"github.com/surehook/surehook"
)

// Tenants stores the registered tenants.
type Tenants interface {
	// PutTenant creates or replaces a tenant.
	PutTenant(ctx context.Context, t *surehook.Tenant, a *surehook.AuditEntry) error
	// UpdateTenant applies change to the stored tenant, or to a new one, in one
	// transaction. change may set Name, Partner and EventsDays, and may run again
	// if the transaction is retried.
	UpdateTenant(ctx context.Context, id string, change func(*surehook.Tenant), a *surehook.AuditEntry) (*surehook.Tenant, error)
	DeleteTenant(ctx context.Context, id string, a *surehook.AuditEntry) error
	Tenant(ctx context.Context, id string) (*surehook.Tenant, error)
	// ListTenants lists a partner's tenants, or all if partner is empty, newest first.
	ListTenants(ctx context.Context, partner string, p surehook.Page) ([]*surehook.Tenant, error)
	// TenantsWithIDs returns the registered tenants among some IDs, in any order.
	TenantsWithIDs(ctx context.Context, ids []string) ([]*surehook.Tenant, error)
	// UnregisteredTenants examines the n tenants with endpoints whose IDs follow after, and returns
	// the IDs that have no record. next is the last ID examined, or empty if none follows.
	UnregisteredTenants(ctx context.Context, after string, n int) (ids []string, next string, err error)
}

// Partners stores partners.
type Partners interface {
	// PutPartner creates or changes a partner. A change of its suspension raises the configuration's version.
	// With keepStatus, it leaves the stored status alone and sets it in p; a new partner is then active.
	PutPartner(ctx context.Context, p *surehook.Partner, keepStatus bool, a *surehook.AuditEntry) error
	DeletePartner(ctx context.Context, id string, a *surehook.AuditEntry) error
	Partner(ctx context.Context, id string) (*surehook.Partner, error)
	// ListPartners lists them newest first.
	ListPartners(ctx context.Context, p surehook.Page) ([]*surehook.Partner, error)
	// SuspendedPartners returns their IDs.
	SuspendedPartners(ctx context.Context) ([]string, error)
}
