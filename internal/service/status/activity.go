package status

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/operation"
	"github.com/surehook/surehook/internal/service/paging"
)

// ActivityRequest names the endpoints or the tenants on one page of a list.
type ActivityRequest struct {
	IDs []string `json:"ids" maxItems:"100"`
}

// EndpointActivity is an endpoint's backlog and recent attempts.
type EndpointActivity struct {
	ID string `json:"id"`
	storage.EndpointActivity
}

// ListEndpointActivity describes some endpoints at once. It leaves out those that the caller may not see.
func (s *Service) ListEndpointActivity(ctx context.Context, c *access.Principal, in ActivityRequest) (*paging.List[EndpointActivity], error) {
	if err := s.gate.Begin(c, operation.ListEndpointActivity, &in); err != nil {
		return nil, err
	}
	ids, err := s.store.VisibleEndpoints(ctx, c.Viewer(), in.IDs)
	if err != nil {
		return nil, fmt.Errorf("looking up endpoints: %w", err)
	}
	keys := slices.Sorted(maps.Keys(ids))
	activity, err := s.store.EndpointActivity(ctx, c.Viewer(), keys)
	if err != nil {
		return nil, fmt.Errorf("reading the endpoints' activity: %w", err)
	}
	view := func(key int64) EndpointActivity {
		return EndpointActivity{ID: ids[key], EndpointActivity: activity[key]}
	}
	return &paging.List[EndpointActivity]{Items: apitypes.MapSlice(keys, view)}, nil
}

// TenantActivity sums a tenant's endpoints.
type TenantActivity struct {
	ID string `json:"id"`
	storage.TenantActivity
}

// Count returns one of the tenant's counts of endpoints, for a page.
func (t TenantActivity) Count(endpoints int) count.Count { return count.Of(endpoints, t.More) }

// ListTenantActivity describes some tenants at once. It leaves out those that the caller may not see.
func (s *Service) ListTenantActivity(ctx context.Context, c *access.Principal, in ActivityRequest) (*paging.List[TenantActivity], error) {
	if err := s.gate.Begin(c, operation.ListTenantActivity, &in); err != nil {
		return nil, err
	}
	items, err := s.tenantActivity(ctx, c, in.IDs)
	if err != nil {
		return nil, err
	}
	return &paging.List[TenantActivity]{Items: items}, nil
}

const (
	// rankedEndpoints is how many of the worst endpoints ListTroubledTenants takes its tenants from.
	rankedEndpoints = 100
	// mostTroubledTenants limits the result of ListTroubledTenants.
	mostTroubledTenants = 10
)

// ListTroubledTenants lists the tenants of the endpoints that most need attention, with the largest backlog first.
func (s *Service) ListTroubledTenants(ctx context.Context, c *access.Principal, in apitypes.NoInput) (*paging.List[TenantActivity], error) {
	if err := s.gate.Begin(c, operation.ListTroubledTenants, &in); err != nil {
		return nil, err
	}
	keys, err := s.store.TroubledEndpoints(ctx, c.Viewer(), rankedEndpoints)
	if err != nil {
		return nil, fmt.Errorf("finding the endpoints that need attention: %w", err)
	}
	if len(keys) == 0 {
		return &paging.List[TenantActivity]{}, nil
	}
	endpoints, err := s.store.EndpointsWithKeys(ctx, keys)
	if err != nil {
		return nil, fmt.Errorf("reading the endpoints that need attention: %w", err)
	}
	var tenants []string
	for _, ep := range endpoints {
		if !slices.Contains(tenants, ep.Tenant) {
			tenants = append(tenants, ep.Tenant)
		}
	}
	items, err := s.tenantActivity(ctx, c, tenants)
	if err != nil {
		return nil, err
	}
	slices.SortStableFunc(items, func(a, b TenantActivity) int { return cmp.Compare(b.Pending.Min(), a.Pending.Min()) })
	return &paging.List[TenantActivity]{Items: items[:min(len(items), mostTroubledTenants)]}, nil
}

// tenantActivity describes the tenants that the caller may see, in the given order.
func (s *Service) tenantActivity(ctx context.Context, c *access.Principal, tenants []string) ([]TenantActivity, error) {
	visible := slices.DeleteFunc(slices.Clone(tenants), func(id string) bool { return id == "" || !c.Sees(id) })
	if len(visible) == 0 {
		return nil, nil
	}
	activity, err := s.store.TenantActivity(ctx, c.Viewer(), visible)
	if err != nil {
		return nil, fmt.Errorf("reading the tenants' activity: %w", err)
	}
	return apitypes.MapSlice(visible, func(id string) TenantActivity { return TenantActivity{ID: id, TenantActivity: activity[id]} }), nil
}
