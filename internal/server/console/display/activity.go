package display

import (
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/server/console/kit/format"
	"github.com/surehook/surehook/internal/server/console/kit/session"
	"github.com/surehook/surehook/internal/service/apitypes"
	"github.com/surehook/surehook/internal/service/endpoints"
	"github.com/surehook/surehook/internal/service/paging"
	"github.com/surehook/surehook/internal/service/status"
)

// EndpointRow is an endpoint with its backlog and its recent attempts.
type EndpointRow struct {
	Endpoint
	storage.EndpointActivity
}

// ListEndpointRows reads a page of endpoints for the template endpoint-table.
func ListEndpointRows(v *session.Visit, in endpoints.ListWebhooksRequest) (paging.List[EndpointRow], error) {
	l, err := ListEndpoints(v, in)
	if err != nil {
		return paging.List[EndpointRow]{}, err
	}
	rows, err := withActivity(v, l.Items)
	return paging.List[EndpointRow]{Items: rows, Next: l.Next}, err
}

// WithActivity adds an endpoint's backlog and recent attempts.
func WithActivity(v *session.Visit, e Endpoint) (EndpointRow, error) {
	rows, err := withActivity(v, []Endpoint{e})
	if err != nil {
		return EndpointRow{}, err
	}
	return rows[0], nil
}

func withActivity(v *session.Visit, items []Endpoint) ([]EndpointRow, error) {
	if len(items) == 0 {
		return nil, nil
	}
	ids := apitypes.MapSlice(items, func(e Endpoint) string { return e.ID })
	found, err := session.Call(v, v.Service.Status.ListEndpointActivity, status.ActivityRequest{IDs: ids})
	if err != nil {
		return nil, err
	}
	byID := make(map[string]storage.EndpointActivity, len(found.Items))
	for _, a := range found.Items {
		byID[a.ID] = a.EndpointActivity
	}
	return apitypes.MapSlice(items, func(e Endpoint) EndpointRow { return EndpointRow{e, byID[e.ID]} }), nil
}

// RowTenants returns the tenant of each row.
func RowTenants(rows []EndpointRow) []string {
	return apitypes.MapSlice(rows, func(r EndpointRow) string { return string(r.TenantID) })
}

// State is Endpoint.State, except that an endpoint that often fails is not healthy just because its last attempt succeeded.
func (r EndpointRow) State() string {
	state := r.Endpoint.State()
	if state == "healthy" && r.Unreliable() {
		return "unreliable"
	}
	return state
}

// SuccessRate is the share of recent attempts that succeeded. It is rounded down, so 100% means all.
func (r EndpointRow) SuccessRate() string {
	if r.Attempts == 0 {
		return "–"
	}
	return format.Count(int64(100*r.Succeeded/r.Attempts)) + "%"
}

// LastDelivery is when an event last arrived, or zero.
func (r EndpointRow) LastDelivery() format.Time { return format.Time(r.LastSuccess) }
