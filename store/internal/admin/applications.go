package admin

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/event/svixid"
	"github.com/surehook/surehook/internal/core/storage"
)

// Applications implements storage.Applications.
type Applications struct{ DB DB }

var applications = source[surehook.Tenant]{what: "application", from: tenants.from, columns: tenants.columns, damaged: tenantDamaged, checks: tenantChecks}

// FindApplication finds a tenant by uid or ID.
func (s Applications) FindApplication(ctx context.Context, idOrUID string) (t *surehook.Tenant, err error) {
	err = s.DB.ReadOnce(ctx, func(tx Tx) error {
		t, err = applications.one(tx, `WHERE id = coalesce((SELECT id FROM surehook.tenants WHERE uid = $1 AND uid <> ''), $1)`, idOrUID)
		return err
	})
	return t, err
}

// ApplicationID resolves a tenant's name.
func (s Applications) ApplicationID(ctx context.Context, name string) (id string, anyUID bool, err error) {
	err = s.DB.ReadOnce(ctx, func(tx Tx) error {
		return tx.Query(`SELECT `+TenantIDSQL(`$1`)+`,
			(SELECT min(uid) FROM surehook.tenants WHERE uid <> '') IS NOT NULL`, []any{name}, []any{&id, &anyUID}, func() {})
	})
	return id, anyUID, err
}

// ListApplications lists a partner's tenants, or all tenants.
func (s Applications) ListApplications(ctx context.Context, partner string, r storage.IDRange) ([]*surehook.Tenant, error) {
	var q Query
	q.filter(`partner = ? AND partner <> ''`, partner)
	return readRange(ctx, s.DB, applications, q, `id`, r)
}

func readRange[T any](ctx context.Context, db DB, from source[T], q Query, column string, r storage.IDRange) ([]*T, error) {
	column += ` COLLATE "C"`
	after, order := column+` > ?`, column
	if r.Descending {
		after, order = column+` < ?`, column+` DESC`
	}
	q.filter(after, r.After)
	clauses := q.Where() + ` ORDER BY ` + order + ` LIMIT ` + q.Arg(r.Limit)
	return from.list(ctx, db, clauses, q.Args...)
}

// SaveApplication creates or changes a tenant.
func (s Applications) SaveApplication(ctx context.Context, id string, create bool, change func(*surehook.Tenant), a *surehook.AuditEntry) (t *surehook.Tenant, err error) {
	err = s.DB.Write(ctx, func(tx Tx) error {
		key, now, err := tx.NewKey()
		if err != nil {
			return err
		}
		if t = (&surehook.Tenant{Key: key, ID: id, CreatedAt: now}); create {
			err = tenants.columns(t).create(tx, `tenants`, "an application with this ID")
		} else {
			t, err = applications.one(tx, `WHERE id = $1 FOR UPDATE`, id)
		}
		if err != nil {
			return err
		}
		oldUID := t.UID
		t.UpdatedAt = now
		if change(t); t.UID != oldUID && t.UID != "" {
			if err := claimApplicationUID(tx, t); err != nil {
				return err
			}
		}
		if err := append(tenantColumns(t), columns{{"created_at", &t.CreatedAt}}...).update(tx, `tenants`, t.Key); err != nil {
			return err
		}
		if err := Audit(tx, a); err != nil {
			return err
		}
		if create || oldUID == t.UID {
			return nil
		}
		return tx.ConfigChanged() // other nodes drop the cached uid
	})
	return t, err
}

func claimApplicationUID(tx Tx, t *surehook.Tenant) error {
	if err := claimUID(tx, "application", t.UID, `tenants WHERE (uid = $1 AND uid <> '' OR id = $1) AND id <> $2`, t.ID); err != nil {
		return err
	}
	if t.UID == t.ID {
		return nil
	}
	taken, err := scalar[bool](tx, "result", `SELECT `+hasEndpoints(`$1`), t.UID)
	if err != nil {
		return err
	}
	if taken {
		return surehook.Errorf(surehook.Conflict, "this uid is the ID of a tenant that has endpoints").WithCause(storage.ErrUnregisteredHolder)
	}
	return nil
}

// claimUID locks a uid until the commit, and fails if the query finds another holder of $1.
func claimUID(tx Tx, kind, uid, holders string, args ...any) error {
	if err := tx.Lock(uidLock(kind, uid)); err != nil {
		return err
	}
	taken, err := scalar[bool](tx, "result", `SELECT EXISTS (SELECT 1 FROM surehook.`+holders+`)`, append([]any{uid}, args...)...)
	if err == nil && taken {
		return surehook.Errorf(surehook.Conflict, "an %s with this uid already exists", kind)
	}
	return err
}

func uidLock(kind, uid string) string { return kind + " uid " + uid }

func claimEndpointUID(tx Tx, e *surehook.Endpoint) error {
	if e.UID == "" || e.Sentinel != nil { // subscriptions.Create claims a sentinel's, which never changes
		return nil
	}
	return claimUID(tx, "endpoint", e.UID, `endpoints WHERE tenant = $2 AND partner = $4
		AND (uid = $1 OR id = $1) AND deleted = false AND key <> $3`, e.Tenant, e.Key, e.Partner)
}

// requireApplication keeps a new endpoint of the Svix API from outliving an application
// that is being deleted. Other endpoints need no registered tenant.
func requireApplication(tx Tx, e *surehook.Endpoint) error {
	if e.Tenant == "" || e.Profile != "svix" || !svixid.Valid(svixid.Endpoint, e.ID) {
		return nil
	}
	_, err := applications.one(tx, `WHERE id = $1 FOR SHARE`, e.Tenant)
	return err
}

// DeleteApplication removes a tenant with its endpoints, API keys, app tokens, portal links and portal sessions.
func (s Applications) DeleteApplication(ctx context.Context, id string, a *surehook.AuditEntry) error {
	defer s.DB.RetentionChanged()
	return s.DB.Write(ctx, func(tx Tx) error {
		app, err := applications.one(tx, `WHERE id = $1 FOR UPDATE`, id)
		if err != nil {
			return err
		}
		dropped, err := dropEndpointsOf(tx, id)
		if err != nil {
			return err
		}
		if err := deleteTenant(tx, app, a); err != nil {
			return err
		}
		if err := announceEndpoints(tx, dropped); err != nil {
			return err
		}
		return tx.PartnerChanged(id)
	})
}

// dropEndpointsOf deletes a tenant's endpoints. Pass their keys to announceEndpoints.
func dropEndpointsOf(tx Tx, tenant string) ([]int64, error) {
	keys, err := queryKeys(tx, `SELECT key FROM surehook.endpoints WHERE tenant = $1 AND deleted = false ORDER BY key FOR NO KEY UPDATE`, tenant)
	if err != nil {
		return nil, err
	}
	if err := dropEndpoints(tx, keys); err != nil {
		return nil, err
	}
	for _, key := range keys {
		if err := emit(tx, key, surehook.TypeEndpointDeleted, surehook.OperationalData{}); err != nil {
			return nil, err
		}
	}
	return keys, nil
}

// announceEndpoints locks the version counter, so it must follow all other locks.
func announceEndpoints(tx Tx, keys []int64) error {
	for _, key := range keys {
		if err := tx.EndpointChanged(key); err != nil {
			return err
		}
	}
	return nil
}

func endpointsOf(tenant string) (q Query) {
	q.Add(`e.tenant = ? AND e.deleted = false AND e.inbox = 0 AND n.endpoint_key IS NULL`, tenant)
	if tenant == "" {
		q.Add(`e.partner = '' AND e.envelope = ?`, string(surehook.EnvelopeSvixOperational))
	}
	return q
}

// ApplicationEndpoint finds a tenant's endpoint by ID or uid.
func (s Applications) ApplicationEndpoint(ctx context.Context, tenant, idOrUID string) (*surehook.Endpoint, error) {
	q := endpointsOf(tenant)
	q.Add(`(e.id = ? OR e.uid = ? AND e.uid <> '')`, idOrUID, idOrUID)
	return endpoints.find(ctx, s.DB, q.Where(), q.Args...)
}

// ApplicationEndpoints lists a tenant's endpoints.
func (s Applications) ApplicationEndpoints(ctx context.Context, tenant string, r storage.IDRange) ([]*surehook.Endpoint, error) {
	return readRange(ctx, s.DB, endpoints, endpointsOf(tenant), `e.id`, r)
}

// ApplicationEndpointsByKey reads those of some endpoints that are a tenant's.
func (s Applications) ApplicationEndpointsByKey(ctx context.Context, tenant string, keys []int64) ([]*surehook.Endpoint, error) {
	q := endpointsOf(tenant)
	q.anyOf(`e.key`, keys)
	return endpoints.list(ctx, s.DB, q.Where(), q.Args...)
}

// Audit stores an audit entry.
func (s Applications) Audit(ctx context.Context, a *surehook.AuditEntry) error {
	return s.DB.Write(ctx, func(tx Tx) error { return Audit(tx, a) })
}
