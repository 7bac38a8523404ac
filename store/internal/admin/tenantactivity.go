package admin

import (
	"context"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/store/internal/row"
)

// maxRatedEndpoints limits the endpoints whose attempts one call of OfTenants reads.
const maxRatedEndpoints = 100

// tenantEndpoint is an endpoint's part in its tenant's activity.
type tenantEndpoint struct {
	key           int64
	tenant, state string
	unproven      bool
	lastFailure   time.Time
}

func (x activity) TenantActivity(ctx context.Context, v surehook.Viewer, tenants []string) (map[string]storage.TenantActivity, error) {
	return readHistory(ctx, x.db, func(tx HistoryTx) (map[string]storage.TenantActivity, error) {
		found, err := endpointsOfTenants(tx, tenants)
		if err != nil {
			return nil, err
		}
		pending, err := backlogs(tx, v, keysOf(found, func(e tenantEndpoint) int64 { return e.key }))
		if err != nil {
			return nil, err
		}
		recent, err := ratesOfRecovered(tx, found)
		if err != nil {
			return nil, err
		}
		out := make(map[string]storage.TenantActivity)
		for _, e := range found {
			t := out[e.tenant]
			t.Endpoints++
			t.More = t.Endpoints == storage.MaxTenantEndpoints
			t.Pending = t.Pending.Plus(pending[e.key]).Plus(count.Of(0, t.More))
			switch state := surehook.EndpointState(e.state); {
			case state == surehook.Disabled:
				t.Disabled++
			case state == surehook.Paused:
				t.Paused++
			case state == surehook.Held:
				t.Held++
			case state == surehook.Failing:
				t.Failing++
			case state == surehook.Degraded:
				t.Degraded++
			case e.unproven:
				t.Unproven++
			case recent[e.key].Unreliable():
				t.Unreliable++
			}
			out[e.tenant] = t
		}
		return out, nil
	})
}

// endpointsOfTenants reads up to storage.MaxTenantEndpoints endpoints of each tenant. That takes
// one statement, unless a tenant reaches the limit or the tenants have many endpoints together.
func endpointsOfTenants(tx Tx, tenants []string) ([]tenantEndpoint, error) {
	var found []tenantEndpoint
	var e tenantEndpoint
	err := tx.Query(`SELECT e.key, e.tenant, `+row.StateSQL+`, `+unprovenSQL+`, e.last_failure_at FROM surehook.endpoints e
		WHERE e.tenant = ANY($1::text[]) AND e.deleted = false AND `+notASentinel+` LIMIT $2`,
		[]any{TextArray(tenants), storage.MaxTenantEndpoints}, []any{&e.key, &e.tenant, &e.state, &e.unproven, &e.lastFailure},
		func() { found = append(found, e) })
	if err != nil {
		return nil, err
	}
	if len(found) < storage.MaxTenantEndpoints || len(tenants) == 1 {
		return found, nil
	}
	found = nil
	for half := range slices.Chunk(tenants, (len(tenants)+1)/2) {
		part, err := endpointsOfTenants(tx, half)
		if err != nil {
			return nil, err
		}
		found = append(found, part...)
	}
	return found, nil
}

// ratesOfRecovered reads the recent attempts of the healthy endpoints that failed most recently.
// An endpoint without a recent failure cannot be unreliable.
func ratesOfRecovered(tx HistoryTx, endpoints []tenantEndpoint) (map[int64]storage.EndpointActivity, error) {
	now, err := tx.Now()
	if err != nil {
		return nil, err
	}
	recovered := slices.DeleteFunc(slices.Clone(endpoints), func(e tenantEndpoint) bool {
		return e.state != string(surehook.Healthy) || now.Sub(e.lastFailure) > storage.RecentPeriod
	})
	slices.SortFunc(recovered, func(a, b tenantEndpoint) int { return b.lastFailure.Compare(a.lastFailure) })
	recovered = recovered[:min(len(recovered), maxRatedEndpoints)]
	return recentAttempts(tx, keysOf(recovered, func(e tenantEndpoint) int64 { return e.key }))
}
