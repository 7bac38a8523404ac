package admin

import (
	"context"
	"strings"

	"github.com/surehook/surehook"
)

// tenantIndex implements storage.Tenants.
type tenantIndex struct{ db DB }

func (x tenantIndex) TenantsWithIDs(ctx context.Context, ids []string) ([]*surehook.Tenant, error) {
	if len(ids) == 0 {
		return nil, nil
	}
	var q Query
	placeholders := make([]string, len(ids))
	for i, id := range ids {
		placeholders[i] = q.Arg(id)
	}
	return tenants.list(ctx, x.db, `WHERE id IN (`+strings.Join(placeholders, ", ")+`)`, q.Args...)
}

const endpointTenantsSQL = `SELECT w.tenant, EXISTS (SELECT 1 FROM surehook.tenants t WHERE t.id = w.tenant)
	FROM (SELECT DISTINCT tenant FROM surehook.endpoints WHERE deleted = false AND tenant > $1 ORDER BY tenant LIMIT $2) w
	ORDER BY w.tenant`

func (x tenantIndex) UnregisteredTenants(ctx context.Context, after string, n int) (ids []string, next string, err error) {
	var last string
	var examined int
	err = x.db.Read(ctx, func(tx Tx) error {
		ids = nil
		examined = 0
		var registered bool
		return tx.Query(endpointTenantsSQL, []any{after, n}, []any{&last, &registered}, func() {
			examined++
			if !registered {
				ids = append(ids, last)
			}
		})
	})
	if err != nil {
		return nil, "", err
	}
	if examined < n {
		return ids, "", nil
	}
	return ids, last, nil
}
