package engine

import (
	"context"
	"fmt"

	"github.com/surehook/surehook"
)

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
	access, err := e.caps.RequireTenantAccess()
	if err != nil {
		return OffboardReceipt{}, err
	}
	tenant, err := e.UpdateTenant(ctx, id, TenantPatch{Suspended: new(true)}, by)
	if err != nil {
		return OffboardReceipt{}, err
	}
	uid, err := e.ownUID(ctx, tenant)
	if err != nil {
		return OffboardReceipt{}, err
	}
	var receipt OffboardReceipt
	err = e.config.Change(func() error {
		ended, err := access.Offboard(ctx, id, uid, e.audit(by, "tenant.offboard", id, id, ""))
		receipt = OffboardReceipt(ended)
		return err
	})
	if err != nil {
		return OffboardReceipt{}, err
	}
	if err := e.sessions.closeAll(ctx, id, by); err != nil {
		return OffboardReceipt{}, fmt.Errorf("closing the tenant's pull sessions: %w", err)
	}
	return receipt, nil
}

// ownUID returns a tenant's uid if that name means the tenant, or "". A key that was
// created before the application can have the uid as its tenant.
func (e *Engine) ownUID(ctx context.Context, t *surehook.Tenant) (string, error) {
	id, err := e.TenantID(ctx, t.UID)
	if err != nil {
		return "", err
	}
	if id != t.ID {
		return "", nil
	}
	return t.UID, nil
}
