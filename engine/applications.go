package engine

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/svixid"
)

// Application finds a registered tenant by ID or uid. The result is cached and must not
// be changed. Uid changes and deletions reach other nodes with the configuration.
func (e *Engine) Application(ctx context.Context, idOrUID string) (*surehook.Tenant, error) {
	return e.names.Application(ctx, idOrUID)
}

// ApplicationPatch holds the fields of a tenant that the Svix API sets. Nil keeps a value.
type ApplicationPatch struct {
	Name, UID    *string
	ThrottleRate *int
	Metadata     *map[string]string
	CreatedAt    *time.Time
	Create       bool // the tenant must be new; otherwise it must exist
}

// SaveApplication creates or changes a tenant. A taken ID or uid is a Conflict.
// A new tenant's ID must be an application ID, or equal its uid.
func (e *Engine) SaveApplication(ctx context.Context, id string, p ApplicationPatch, by Actor) (*surehook.Tenant, error) {
	return e.tenants.SaveApplication(ctx, id, p, by)
}

// Check validates the fields that do not depend on other tenants.
func (p ApplicationPatch) Check() error {
	if p.UID != nil && *p.UID != "" {
		if err := svixid.CheckUID("uid", svixid.App, *p.UID); err != nil {
			return err
		}
	}
	return checkTenantMetadata(p.Metadata)
}

// DeleteApplication removes a tenant together with its endpoints and their pending deliveries.
func (e *Engine) DeleteApplication(ctx context.Context, id string, by Actor) error {
	return e.tenants.DeleteApplication(ctx, id, by)
}
