package storage

import (
	"context"
	"time"
)

type failureLimitsKey struct{}

// WithFailureLimits returns a context for surehook.Queue.Record, which reaches a built-in store
// through any wrapper. For each endpoint key, limits has the most time that the batch may
// add to the period for which the endpoint counts as failing.
func WithFailureLimits(ctx context.Context, limits map[int64]time.Duration) context.Context {
	return context.WithValue(ctx, failureLimitsKey{}, limits)
}

// FailureLimits returns the limits of WithFailureLimits. An endpoint without an entry has no limit.
func FailureLimits(ctx context.Context) map[int64]time.Duration {
	limits, _ := ctx.Value(failureLimitsKey{}).(map[int64]time.Duration)
	return limits
}
