package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/text/count"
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
	// AttemptStats sums the attempts of a period, in buckets of length step.
	AttemptStats(ctx context.Context, f StatsFilter, since, until time.Time, step time.Duration) ([]StatsBucket, error)
	// RecentTypes counts by type the newest n events of a viewer's tenant or partner, or of all.
	RecentTypes(ctx context.Context, v surehook.Viewer, n int) (map[string]TypeUse, error)
	// RecentDelays examines up to n attempts of a viewer's newest events, and returns each delivery's first success, except tests.
	RecentDelays(ctx context.Context, v surehook.Viewer, n int) ([]Delay, error)
	// CountEndpoints counts the endpoints that v may see, and their deliveries.
	CountEndpoints(ctx context.Context, v surehook.Viewer) (EndpointCounts, error)
	// TroubledEndpoints returns the keys of the endpoints that are degraded or failing, that Surehook has disabled, or that
	// have an overdue delivery. It leaves out sentinels. The largest backlog comes first, then
	// disabled endpoints, then the longest run of failures.
	TroubledEndpoints(ctx context.Context, v surehook.Viewer, limit int) ([]int64, error)
	// EndpointsWithKeys reads the endpoints with some keys, in the same order. It leaves out deleted ones.
	EndpointsWithKeys(ctx context.Context, keys []int64) ([]*surehook.Endpoint, error)
	// VisibleEndpoints returns those of some endpoint IDs that v may see, by the endpoints' keys. It includes deleted endpoints.
	VisibleEndpoints(ctx context.Context, v surehook.Viewer, ids []string) (map[int64]string, error)
	// EndpointActivity describes some endpoints. The caller checks that v may see them.
	EndpointActivity(ctx context.Context, v surehook.Viewer, endpoints []int64) (map[int64]EndpointActivity, error)
	// TenantActivity describes those of some tenants that have endpoints. The caller checks that v may see them.
	TenantActivity(ctx context.Context, v surehook.Viewer, tenants []string) (map[string]TenantActivity, error)
	// PendingCauses examines up to most of each event's pending deliveries to the endpoints that v may see.
	PendingCauses(ctx context.Context, v surehook.Viewer, events []int64, most int) (map[int64]PendingCauses, error)
}

// EndpointCounts counts endpoints by their state, without sentinels, and the deliveries of both.
type EndpointCounts struct {
	Healthy, Degraded, Failing, Paused, Held, Disabled int64
	// Unproven counts the endpoints among Healthy that have never had a successful attempt. An inbox is never unproven.
	Unproven int64

	Pending     int64
	DeadLetters int64
}

// EndpointActivity is an endpoint's backlog and its recent attempts, without tests.
type EndpointActivity struct {
	Pending             count.Count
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
	Disabled, Paused, Held, Failing, Degraded, Unproven, Unreliable int

	Pending count.Count
	More    bool // MaxTenantEndpoints was reached, so each count is a lower bound
}

// PendingCauses counts an event's pending deliveries by what they wait for. Each is in one count at most.
type PendingCauses struct {
	Paused         int // the endpoint is paused
	Retrying       int // the last attempt failed
	BehindFailures int // there has been no attempt, and the endpoint is degraded or failing
}

// StatsFilter selects attempts. Zero fields select all.
type StatsFilter struct {
	Endpoint int64
	For      surehook.Viewer // includes its deleted endpoints
	// Late lets a store skip attempts that were recorded this long after they began. The default is an hour.
	Late time.Duration
}

// StatsBucket sums the attempts of one period. It leaves out deliveries that ended without an attempt.
type StatsBucket struct {
	Start         time.Time
	Attempts      int64
	Succeeded     int64
	Failed        int64
	Dead          int64
	P50, P95, P99 time.Duration // the durations of the attempts that made a request
}
