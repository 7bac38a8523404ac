package engine

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/svixid"
)

// PutTenant creates or replaces a tenant. Its new events belong to its partner, and earlier
// events keep the partner that they had.
func (e *Engine) PutTenant(ctx context.Context, t *surehook.Tenant, action string, by Actor) error {
	return e.tenants.PutTenant(ctx, t, action, by)
}

// TenantPatch holds the fields of a tenant to change. A nil field keeps its value,
// and a pointer to the zero value clears it.
type TenantPatch struct {
	Name, Partner *string
	EventsDays    *int
	Metadata      *map[string]string
	ContactEmails *[]string
	TextBytes     *int
	Quota         *surehook.Quota // replaces all limits
	Suspended     *bool
}

// UpdateTenant atomically changes the given fields of a tenant. A tenant can be used
// before it has an entry, so a missing entry is created.
func (e *Engine) UpdateTenant(ctx context.Context, id string, p TenantPatch, by Actor) (*surehook.Tenant, error) {
	return e.tenants.UpdateTenant(ctx, id, p, by)
}

// DeleteTenant removes a tenant's entry and the records of its erased events, and ends its portal
// and pull sessions. It fails with Conflict while the tenant has API keys, endpoints or event
// data, so call OffboardTenant and Erase first. After any other error, call it again.
func (e *Engine) DeleteTenant(ctx context.Context, id string, by Actor) error {
	return e.tenants.DeleteTenant(ctx, id, by)
}

// OffboardReceipt counts what one call of OffboardTenant ended.
type OffboardReceipt struct {
	Keys      int // API keys
	Sessions  int // portal links, portal sessions and app tokens
	Endpoints int // including sentinels
}

// OffboardTenant suspends a tenant, revokes its API keys, ends its portal links, sessions and
// app tokens, and deletes its endpoints with their pending deliveries. Its record, events
// and usage remain. After an error, call it again.
//
// The suspension comes first and stays, because it also stops the credentials that the
// store cannot revoke, such as a login rule, and any request that is already running.
func (e *Engine) OffboardTenant(ctx context.Context, id string, by Actor) (OffboardReceipt, error) {
	return e.tenants.OffboardTenant(ctx, id, by)
}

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

// TenantSuspended reports whether the tenant with an ID or uid is suspended. A change on
// another node is known here within 5 seconds, and usually at once.
func (e *Engine) TenantSuspended(ctx context.Context, name string) (bool, error) {
	return e.suspensions.TenantSuspended(ctx, name)
}

// UntilSuspended returns a context that is canceled when the tenant with an ID is suspended.
// The caller must call the cancel function.
func (e *Engine) UntilSuspended(ctx context.Context, tenant string) (context.Context, context.CancelFunc) {
	return e.suspensions.UntilSuspended(ctx, tenant)
}

// Held reports whether an endpoint's deliveries are held because its tenant or partner is suspended.
func (e *Engine) Held(ep *surehook.Endpoint) bool { return e.suspensions.Suspended(ep) }

// ApplicationPatch holds the fields of a tenant that the Svix API sets. Nil keeps a value.
type ApplicationPatch struct {
	Name, UID    *string
	ThrottleRate *int
	Metadata     *map[string]string
	CreatedAt    *time.Time
	Create       bool // the tenant must be new; otherwise it must exist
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

// Application finds a registered tenant by ID or uid. The result is cached and must not
// be changed. Uid changes and deletions reach other nodes with the configuration.
func (e *Engine) Application(ctx context.Context, idOrUID string) (*surehook.Tenant, error) {
	return e.names.Application(ctx, idOrUID)
}

// SaveApplication creates or changes a tenant. A taken ID or uid is a Conflict.
// A new tenant's ID must be an application ID, or equal its uid.
func (e *Engine) SaveApplication(ctx context.Context, id string, p ApplicationPatch, by Actor) (*surehook.Tenant, error) {
	return e.tenants.SaveApplication(ctx, id, p, by)
}

// DeleteApplication removes a tenant together with its endpoints and events, and ends its API keys
// and sessions. After an error, call it again.
func (e *Engine) DeleteApplication(ctx context.Context, id string, by Actor) error {
	return e.tenants.DeleteApplication(ctx, id, by)
}

// PutPartner creates or changes a partner. While it is suspended, the deliveries to its
// endpoints and its tenants' stay pending. They resume within a minute after the suspension ends.
func (e *Engine) PutPartner(ctx context.Context, p *surehook.Partner, by Actor) error {
	return e.tenants.PutPartner(ctx, p, by)
}

// NamePartner creates or renames a partner, and keeps its suspension, which it writes to p.
func (e *Engine) NamePartner(ctx context.Context, p *surehook.Partner, by Actor) error {
	return e.tenants.NamePartner(ctx, p, by)
}

// DeletePartner removes a partner's entry, and its events no longer belong to a partner. It fails
// with Conflict while the partner has API keys, endpoints or tenants.
func (e *Engine) DeletePartner(ctx context.Context, id string, by Actor) error {
	return e.tenants.DeletePartner(ctx, id, by)
}

// Partner returns the partner of a tenant, or "" if it has none.
func (e *Engine) Partner(tenant string) string { return e.index.Partner(tenant) }

// PartnerOf returns the partner that owns an endpoint or its tenant, or "" if there is none.
func (e *Engine) PartnerOf(ep *surehook.Endpoint) string { return e.index.PartnerOf(ep) }
