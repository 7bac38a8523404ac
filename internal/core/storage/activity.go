package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

const (
	// MaxBacklog is where the count of an endpoint's pending deliveries stops.
	MaxBacklog = 10_000
	// OverdueAfter is how long a due delivery can wait for its first attempt before its endpoint needs attention.
	OverdueAfter = 5 * time.Minute

	// A success rate is computed from an endpoint's newest RecentAttempts attempts within RecentPeriod.
	RecentAttempts = 100
	RecentPeriod   = 24 * time.Hour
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
	// OfEndpoints describes some endpoints. The caller checks that v may see them.
	OfEndpoints(ctx context.Context, v surehook.Viewer, endpoints []int64) (map[int64]EndpointActivity, error)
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
