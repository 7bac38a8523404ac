package admin

import (
	"cmp"
	"context"
)

// scopeStep is how many events one query examines. No index serves these searches, and a read has a time limit.
const scopeStep = 5000

// HasData implements storage.Deletion.
func (d Deletion) HasData(ctx context.Context, tenant string) (bool, error) {
	enqueued, err := readScalar[bool](ctx, d.DB, "result", `SELECT EXISTS (SELECT 1 FROM surehook.outbox WHERE tenant = $1)`, tenant)
	if err != nil || enqueued {
		return enqueued, err
	}
	for after := int64(0); ; {
		var last, withData int64
		err := d.DB.Read(ctx, func(tx Tx) error {
			return tx.Query(`SELECT max(key), count(*) FILTER (WHERE has_data) FROM (SELECT key, data IS NOT NULL AS has_data
				FROM surehook.events WHERE tenant = $1 AND tenant <> '' AND key > $2 ORDER BY key LIMIT $3) part`,
				[]any{tenant, after, scopeStep}, []any{&last, &withData}, func() {})
		})
		if err != nil || withData > 0 || last == 0 {
			return withData > 0, err
		}
		after = last
	}
}

// identityUse describes the rows of a query that have the identity $1.
type identityUse struct {
	last          int64 // the highest key of any row; 0 if there is none
	withoutTenant int64
	tenant        string // one of the others
}

func (d Deletion) identityUse(ctx context.Context, rows string, args ...any) (identityUse, error) {
	return readValue(ctx, d.DB, func(tx Tx) (use identityUse, err error) {
		err = tx.Query(`SELECT max(key), count(*) FILTER (WHERE identity = $1 AND tenant = ''), max(tenant) FILTER (WHERE identity = $1)
			FROM (`+rows+`) part`, args, []any{&use.last, &use.withoutTenant, &use.tenant}, func() {})
		return use, err
	})
}

// TenantOfIdentity implements storage.Deletion.
func (d Deletion) TenantOfIdentity(ctx context.Context, identity string) (string, error) {
	// The outbox comes first, so an event that leaves it meanwhile is found among the events.
	enqueued, err := d.identityUse(ctx, `SELECT id AS key, tenant, identity FROM surehook.outbox WHERE identity = $1`, identity)
	if err != nil || enqueued.withoutTenant > 0 {
		return "", err
	}
	tenant := enqueued.tenant
	firstTenant, err := readScalar[string](ctx, d.DB, "result", `SELECT min(tenant) FROM surehook.events WHERE tenant <> ''`)
	if err != nil || tenant == "" && firstTenant == "" {
		return "", err
	}
	for after := int64(0); ; {
		use, err := d.identityUse(ctx, `SELECT key, tenant, identity FROM surehook.events WHERE key > $2 ORDER BY key LIMIT $3`, identity, after, scopeStep)
		if err != nil || use.withoutTenant > 0 {
			return "", err
		}
		if use.last == 0 {
			return tenant, nil
		}
		tenant, after = cmp.Or(tenant, use.tenant), use.last
	}
}
