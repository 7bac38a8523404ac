package admin

import (
	"context"

	"github.com/surehook/surehook"
)

var tenants = source[surehook.Tenant]{what: "tenant", from: `tenants`, columns: func(t *surehook.Tenant) columns {
	return append(columns{{"key", &t.Key}, {"id", &t.ID}, {"created_at", &t.CreatedAt}}, tenantColumns(t)...)
}}

// tenantColumns lists the columns that an update writes.
func tenantColumns(t *surehook.Tenant) columns {
	return columns{{"name", &t.Name}, {"partner", &t.Partner}, {"events_days", &t.EventsDays}}
}

// PutTenant stores t or, if change is not nil, the changed current values.
func PutTenant(ctx context.Context, db DB, t *surehook.Tenant, change func(*surehook.Tenant), a *surehook.AuditEntry) error {
	err := save(ctx, db, t, func(tx Tx, t *surehook.Tenant) error {
		key, now, err := tx.NewKey()
		if err != nil {
			return err
		}
		if t.CreatedAt.IsZero() {
			t.CreatedAt = now
		}
		old, err := tenants.lockOrCreate(tx, t.ID, &surehook.Tenant{Key: key, ID: t.ID, CreatedAt: t.CreatedAt})
		if err != nil {
			return err
		}
		t.Key, t.CreatedAt = old.Key, old.CreatedAt
		if change != nil {
			*t = *old
			change(t)
		}
		if err := tenantColumns(t).update(tx, `tenants`, t.Key); err != nil {
			return err
		}
		if err := Audit(tx, a); err != nil || t.Partner == old.Partner {
			return err
		}
		return tx.PartnerChanged(t.ID)
	})
	if err == nil {
		db.RetentionChanged()
	}
	return err
}

// Tenant finds a tenant by ID.
func Tenant(ctx context.Context, db DB, id string) (*surehook.Tenant, error) {
	return tenants.find(ctx, db, `WHERE id = $1`, id)
}

// ListTenants lists a partner's tenants, or all tenants, newest first.
func ListTenants(ctx context.Context, db DB, partner string, p surehook.Page) ([]*surehook.Tenant, error) {
	var q Query
	q.filter(`partner = ? AND partner <> ''`, partner)
	return tenants.page(ctx, db, q, `key`, p)
}

// DeleteTenant deletes a tenant's record.
func DeleteTenant(ctx context.Context, db DB, id string, a *surehook.AuditEntry) error {
	err := db.Write(ctx, func(tx Tx) error {
		partner, err := scalar[string](tx, "tenant", `DELETE FROM surehook.tenants WHERE id = $1 RETURNING partner`, id)
		if err != nil {
			return err
		}
		if err := Audit(tx, a); err != nil || partner == "" {
			return err
		}
		return tx.PartnerChanged(id)
	})
	if err == nil {
		db.RetentionChanged()
	}
	return err
}
