package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

const (
	// MaxBacklog is where the count of an endpoint's pending deliveries stops.
	MaxBacklog = 10_000
	// MaxTenantEndpoints is how many of a tenant's endpoints a TenantActivity covers.
	MaxTenantEndpoints = 500
	// OverdueAfter is how long a due delivery can wait for its first attempt before its endpoint needs attention.
	OverdueAfter = 5 * time.Minute
	// RecentAttempts is how many of an endpoint's newest attempts its success rate covers.
	RecentAttempts = 100
	// RecentPeriod is how old those attempts may be.
	RecentPeriod = 24 * time.Hour
)

// Activity describes how endpoints are doing. It reads the rows that deliveries leave anyway,
// and a bounded number of them for each endpoint.
type Activity interface {
	// Standing is surehook.Endpoints.Standing with more detail.
	Standing(ctx context.Context, v surehook.Viewer) (Standing, error)
	// Troubled returns the keys of the endpoints that are failing, that Surehook has disabled, or that
	// have an overdue delivery. It leaves out sentinels. The largest backlog comes first, then
	// disabled endpoints, then the longest run of failures.
	Troubled(ctx context.Context, v surehook.Viewer, limit int) ([]int64, error)
	// Endpoints reads the endpoints with some keys, in the same order. It leaves out deleted ones.
	Endpoints(ctx context.Context, keys []int64) ([]*surehook.Endpoint, error)
	// Visible returns those of some endpoint IDs that v may see, by the endpoints' keys.
	Visible(ctx context.Context, v surehook.Viewer, ids []string) (map[int64]string, error)
	// OfEndpoints describes some endpoints. The caller checks that v may see them.
	OfEndpoints(ctx context.Context, v surehook.Viewer, endpoints []int64) (map[int64]EndpointActivity, error)
	// OfTenants describes those of some tenants that have endpoints. The caller checks that v may see them.
	OfTenants(ctx context.Context, v surehook.Viewer, tenants []string) (map[string]TenantActivity, error)
	// PendingCauses examines up to most of each event's pending deliveries to the endpoints that v may see.
	PendingCauses(ctx context.Context, v surehook.Viewer, events []int64, most int) (map[int64]PendingCauses, error)
}

// Standing counts endpoints by their state.
type Standing struct {
	surehook.Standing
	// Unproven counts the endpoints among Healthy that have never had a successful attempt. An inbox is never unproven.
	Unproven int64
}

// EndpointActivity is an endpoint's backlog and its recent attempts, without tests.
type EndpointActivity struct {
	Pending             int // up to MaxBacklog
	Attempts, Succeeded int
	LastSuccess         time.Time // zero if none was found among the stored attempts
}

// Unreliable reports that at least one recent attempt in twenty failed. A single failure does not count.
func (a EndpointActivity) Unreliable() bool {
	failed := a.Attempts - a.Succeeded
	return failed > 1 && failed*20 >= a.Attempts
}

// TenantActivity sums a tenant's endpoints, without its sentinels.
type TenantActivity struct {
	Endpoints int
	// An endpoint is in one of these counts at most. The others are healthy.
	Disabled, Paused, Failing, Unproven, Unreliable int

	Pending int
	More    bool // MaxTenantEndpoints or MaxBacklog was reached
}

// PendingCauses counts an event's pending deliveries by what they wait for. Each is in one count at most.
type PendingCauses struct {
	Paused         int // the endpoint is paused
	Retrying       int // the last attempt failed
	BehindFailures int // there has been no attempt, and the endpoint is failing
}
