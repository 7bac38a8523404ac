package admin

import (
	"slices"
	"time"

	"github.com/surehook/surehook"
)

// OwnedEndpoints is VisibleEndpoints with the viewer's deleted endpoints. It leaves out
// those of a deleted tenant or partner whose ID is now in use again.
func OwnedEndpoints(tx Tx, v surehook.Viewer, endpoint int64) (EndpointSet, error) {
	set, err := VisibleEndpoints(tx, v, endpoint)
	if err != nil || set.All || endpoint != 0 {
		return set, err
	}
	deleted, err := deletedEndpoints(tx, v)
	return EndpointSet{Keys: slices.Concat(set.Keys, deleted)}, err
}

// deletedEndpoints returns a tenant's or a partner's. The updated_at of such an endpoint is the time of its deletion.
func deletedEndpoints(tx Tx, v surehook.Viewer) ([]int64, error) {
	if v.Tenant == "" {
		return queryKeys(tx, `SELECT w.key FROM surehook.partners p CROSS JOIN surehook.endpoints w
			WHERE p.id = $1 AND w.tenant = '' AND w.partner = $1 AND w.deleted = true AND w.updated_at >= p.created_at
			UNION ALL SELECT w.key FROM surehook.tenants t CROSS JOIN surehook.endpoints w
			WHERE t.partner = $1 AND t.partner <> '' AND w.tenant = t.id AND w.deleted = true AND w.updated_at >= t.created_at`, v.Partner)
	}
	var since time.Time
	day, err := lastDeletion(tx, v.Tenant)
	if err != nil {
		return nil, err
	}
	if day != nil {
		since = (*day + 1).Start()
	}
	return queryKeys(tx, `SELECT key FROM surehook.endpoints WHERE tenant = $1 AND deleted = true AND updated_at >= $2`, v.Tenant, since)
}
