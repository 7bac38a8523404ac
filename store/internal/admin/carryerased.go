package admin

import (
	"context"
	"strings"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// An erasure of a tenant or an identity also covers events that a store has deleted, or has never had.
// This file reads such erasures from the audit log, and passes them on to the restored store.

// The audit actions that a carry-over repeats.
const (
	eraseAction        = "event.erase"
	offboardAction     = "tenant.offboard"
	deleteTenantAction = "tenant.delete"
)

// erasureScope is an identity of a tenant, or with an empty identity the whole tenant.
type erasureScope struct{ tenant, identity string }

// scopeOf reports false unless an audit entry is the erasure of a tenant or of an identity.
func scopeOf(a *surehook.AuditEntry) (erasureScope, bool) {
	switch {
	case a.Action == eraseAction && a.Details == storage.ErasedByIdentity:
		return erasureScope{a.Tenant, a.Target}, a.Target != ""
	case a.Action == deleteTenantAction, a.Action == eraseAction && strings.HasPrefix(a.Details, `{"by":"tenant"`):
		return erasureScope{tenant: a.Tenant}, true
	}
	return erasureScope{}, false
}

// erasures has the time of each scope's latest erasure.
type erasures map[erasureScope]time.Time

func (e erasures) cover(tenant, identity string, accepted time.Time) bool {
	return accepted.Before(e[erasureScope{tenant: tenant}]) || accepted.Before(e[erasureScope{tenant, identity}])
}

func readErasures(ctx context.Context, db DB) (erasures, error) {
	entries, err := auditLog.list(ctx, db, `WHERE action = $1 OR action = $2 AND details LIKE '{"by":%' ORDER BY at`, deleteTenantAction, eraseAction)
	found := erasures{}
	for _, a := range entries {
		if scope, ok := scopeOf(a); ok {
			found[scope] = a.At
		}
	}
	return found, err
}

// laterErasures returns the target's erasures that the source has not seen.
func (c *carrier) laterErasures(ctx context.Context) (erasures, error) {
	seen, err := readErasures(ctx, c.source.DB)
	if err != nil {
		return nil, err
	}
	later, err := readErasures(ctx, c.target.DB)
	for scope, at := range later {
		if !at.After(seen[scope]) {
			delete(later, scope)
		}
	}
	return later, err
}

// passOn adds a change that was carried over to the target's audit log, with its original time.
// If the same backup is restored again, the next carry-over finds it there.
func (c *carrier) passOn(ctx context.Context, a surehook.AuditEntry) error {
	return c.write(ctx, func(tx Tx) error {
		known, err := scalar[bool](tx, "result", `SELECT EXISTS (SELECT 1 FROM surehook.audit_log WHERE target = $1 AND tenant = $2 AND action = $3 AND at = $4)`,
			a.Target, a.Tenant, a.Action, a.At)
		if err != nil || known {
			return err
		}
		return Audit(tx, &a)
	})
}

// passOnOffboardings is passOn for the tenants whose access has ended.
func (c *carrier) passOnOffboardings(ctx context.Context) error {
	changes, err := c.Changes(ctx)
	if err != nil {
		return err
	}
	for _, a := range changes {
		if a.Action != offboardAction && a.Action != deleteTenantAction {
			continue
		}
		a.Action, a.Details = offboardAction, "" // the tenant itself stays
		if err := c.passOn(ctx, a); err != nil {
			return err
		}
	}
	return nil
}
