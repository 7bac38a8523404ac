package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// TenantAccess suspends and ends a tenant's access. The tenant in its methods must not be empty.
type TenantAccess interface {
	// Holds returns the suspended tenants and the pause. If they have not changed since known was
	// read, it returns known after reading one row. Start with the zero value.
	Holds(ctx context.Context, known Holds) (Holds, error)
	// CheckTenantDeletion returns the Conflict with which DeleteTenant would refuse a tenant that has
	// API keys or endpoints. It changes nothing.
	CheckTenantDeletion(ctx context.Context, tenant string) error
	// EndTenantSessions deletes a tenant's portal links, portal sessions and app tokens.
	EndTenantSessions(ctx context.Context, tenant string) error
	// ExpirePortal makes a tenant's portal sessions expire no later than at. It deletes unused
	// links at once, because a session from such a link would last beyond at.
	ExpirePortal(ctx context.Context, tenant string, at time.Time) error
	// Offboard atomically revokes a tenant's API keys, ends its sessions and deletes its endpoints.
	// Unless uid is empty, it also ends the credentials that were issued under that name.
	// It sets the audit entry's details to the counts.
	Offboard(ctx context.Context, tenant, uid string, a *surehook.AuditEntry) (Offboarded, error)
}

// Holds is the operator's reasons not to send, apart from suspended partners.
type Holds struct {
	Tenants []string // the suspended ones, in any order
	Pause   *Pause   // nil unless the installation is paused
	Stamp   string   // differs after any change of either
}

// Offboarded counts what an offboarding ended.
type Offboarded struct {
	Keys      int `json:"keys_revoked"`
	Sessions  int `json:"sessions_ended"`
	Endpoints int `json:"endpoints_deleted"`
}
