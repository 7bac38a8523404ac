package admin

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

var errTenantInUse = surehook.Errorf(surehook.Conflict,
	"the tenant still has API keys or endpoints; offboard it first (surehook tenants offboard), or update it if you only want to clear its settings")

// DeleteTenant deletes a tenant's record, and ends its portal links, portal sessions and
// app tokens. It refuses a tenant that still has API keys or endpoints.
func (s Store) DeleteTenant(ctx context.Context, id string, a *surehook.AuditEntry) error {
	err := s.db.Write(ctx, func(tx Tx) error {
		old, err := tenants.one(tx, `WHERE id = $1 FOR UPDATE`, id)
		if err != nil {
			return err
		}
		if err := refuseTenantInUse(tx, id); err != nil {
			return err
		}
		if err := deleteTenant(tx, old, a); err != nil {
			return err
		}
		if old.Partner == "" && old.Quota == nil && old.UID == "" && !old.IsSuspended() {
			return nil
		}
		return tx.PartnerChanged(id)
	})
	if err == nil {
		s.db.RetentionChanged()
	}
	return err
}

func (x tenantAccess) CheckTenantDeletion(ctx context.Context, tenant string) error {
	return x.db.Read(ctx, func(tx Tx) error { return refuseTenantInUse(tx, tenant) })
}

func refuseTenantInUse(tx Tx, id string) error {
	inUse, err := scalar[bool](tx, "result", `SELECT `+hasEndpoints(`$1`)+`
		OR EXISTS (SELECT 1 FROM surehook.api_keys WHERE tenant IN (`+TenantNamesSQL(`$1`)+`) AND tenant <> '' AND revoked_at = 0)`, id)
	if err == nil && inUse {
		return errTenantInUse
	}
	return err
}

// deleteTenant deletes the record of a locked tenant that has no endpoints, and ends its credentials.
func deleteTenant(tx Tx, t *surehook.Tenant, a *surehook.AuditEntry) error {
	if err := endCredentials(tx, t.ID, &storage.Offboarded{}); err != nil {
		return err
	}
	if t.UID != "" && t.UID != t.ID {
		if err := retireUID(tx, t); err != nil {
			return err
		}
	}
	if t.IsSuspended() {
		if err := recordSuspension(tx, &surehook.Tenant{ID: t.ID}); err != nil {
			return err
		}
	}
	if err := releaseName(tx, t.ID); err != nil {
		return err
	}
	if _, err := tx.Exec(`DELETE FROM surehook.tenants WHERE id = $1`, t.ID); err != nil {
		return err
	}
	return Audit(tx, a)
}

// deletionSetting starts the name of the setting with the day of a tenant's latest deletion.
const deletionSetting = "deleted_tenant:"

// releaseName prepares a deleted tenant's ID or uid for the next tenant. It deletes the pull
// sessions, and records the day, which separates the two tenants' usage.
func releaseName(tx Tx, tenant string) error {
	if err := forgetPullSessionsOf(tx, tenant, ""); err != nil {
		return err
	}
	now, err := tx.Now()
	if err != nil {
		return err
	}
	return writeSetting(tx, deletionSetting+tenant, []byte(storage.DayOf(now).String()))
}

// lastDeletion returns the day on which a tenant with an ID was last deleted, or nil.
func lastDeletion(tx Tx, tenant string) (*storage.Day, error) {
	value, err := ReadSetting(tx, deletionSetting+tenant)
	if surehook.CodeOf(err) == surehook.NotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	date, err := time.Parse(time.DateOnly, string(value))
	return new(storage.DayOf(date)), err
}

// retireUID ends the credentials that were issued under an application's uid, unless that name
// means another tenant. It keeps the ID for the uid, because the application's usage remains.
func retireUID(tx Tx, app *surehook.Tenant) error {
	holder, err := scalar[string](tx, "result", `SELECT `+TenantIDSQL(`$1`), app.UID)
	if err != nil {
		return err
	}
	if holder == app.ID {
		if err := endCredentials(tx, app.UID, &storage.Offboarded{}); err != nil {
			return err
		}
		if err := releaseName(tx, app.UID); err != nil {
			return err
		}
	}
	return writeSetting(tx, storage.DeletedUIDSetting+app.UID, []byte(app.ID))
}
