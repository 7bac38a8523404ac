package admin

import (
	"cmp"
	"context"
	"reflect"

	"github.com/surehook/surehook"
)

var tenants = source[surehook.Tenant]{what: "tenant", from: `tenants`, damaged: tenantDamaged, columns: func(t *surehook.Tenant) columns {
	return append(columns{{"key", &t.Key}, {"id", &t.ID}, {"created_at", &t.CreatedAt}}, tenantColumns(t)...)
}, checks: tenantChecks}

var tenantChecks = map[string]check{"events_days": isNumber}

// tenantDamaged leaves a setting empty, unless the server's default could end a suspension or delete events.
func tenantDamaged(t *surehook.Tenant, column string) string {
	switch column {
	case "status":
		t.Suspended = new(true)
	case "events_days":
		t.EventsDays = surehook.MaxEventsDays
	}
	return t.ID
}

// tenantColumns lists the columns that an update writes.
func tenantColumns(t *surehook.Tenant) columns {
	return columns{
		{"name", &t.Name}, {"partner", &t.Partner}, {"events_days", &t.EventsDays}, {"metadata", asJSON(&t.Metadata)},
		{"uid", &t.UID}, {"throttle_rate", &t.ThrottleRate}, {"updated_at", &t.UpdatedAt}, {"contact_emails", asJSON(&t.ContactEmails)},
		{"text_bytes", asJSON(&t.TextBytes)}, {"quota", asJSON(&t.Quota)}, {"status", tenantStatus(t)},
	}
}

// PutTenant creates or replaces a tenant.
func (s Store) PutTenant(ctx context.Context, t *surehook.Tenant, a *surehook.AuditEntry) error {
	return s.putTenant(ctx, t, nil, a)
}

// UpdateTenant applies change to the stored tenant, or to a new one, in one transaction.
func (s Store) UpdateTenant(ctx context.Context, id string, change func(*surehook.Tenant), a *surehook.AuditEntry) (*surehook.Tenant, error) {
	t := &surehook.Tenant{ID: id}
	return t, s.putTenant(ctx, t, change, a)
}

func (s Store) putTenant(ctx context.Context, t *surehook.Tenant, change func(*surehook.Tenant), a *surehook.AuditEntry) error {
	err := save(ctx, s.db, t, func(tx Tx, t *surehook.Tenant) error {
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
		t.Metadata = cmp.Or(t.Metadata, old.Metadata)
		t.ContactEmails = cmp.Or(t.ContactEmails, old.ContactEmails)
		t.TextBytes = updatedOptional(t.TextBytes, old.TextBytes)
		t.Quota = updatedOptional(t.Quota, old.Quota)
		t.Suspended = updatedOptional(t.Suspended, old.Suspended)
		t.UID, t.ThrottleRate, t.UpdatedAt = old.UID, old.ThrottleRate, old.UpdatedAt
		if err := tenantColumns(t).update(tx, `tenants`, t.Key); err != nil {
			return err
		}
		if err := Audit(tx, a); err != nil {
			return err
		}
		return announceTenant(tx, old, t)
	})
	if err == nil {
		s.db.RetentionChanged()
	}
	return err
}

// announceTenant tells all nodes of a change that affects how a tenant's events are accepted or delivered.
func announceTenant(tx Tx, old, t *surehook.Tenant) error {
	if t.IsSuspended() != old.IsSuspended() {
		if err := recordSuspension(tx, t); err != nil {
			return err
		}
		return tx.PartnerChanged(t.ID)
	}
	if t.Partner != old.Partner || !reflect.DeepEqual(t.Quota, old.Quota) {
		return tx.PartnerChanged(t.ID)
	}
	return nil
}

// updatedOptional keeps the stored value if none is given, and removes it for the zero value.
func updatedOptional[T comparable](given, stored *T) *T {
	var zero T
	switch {
	case given == nil:
		return stored
	case *given == zero:
		return nil
	}
	return given
}

// Tenant finds a tenant by ID.
func (s Store) Tenant(ctx context.Context, id string) (*surehook.Tenant, error) {
	return tenants.find(ctx, s.db, `WHERE id = $1`, id)
}

// ListTenants lists a partner's tenants, or all tenants, newest first.
func (s Store) ListTenants(ctx context.Context, partner string, p surehook.Page) ([]*surehook.Tenant, error) {
	var q Query
	q.filter(`partner = ? AND partner <> ''`, partner)
	return tenants.page(ctx, s.db, q, `key`, p)
}
