package profiles

import (
	"fmt"
	"slices"
	"time"

	"github.com/surehook/surehook"
)

// CheckLimits validates the limits of a profile or an endpoint. Zero values are valid.
func CheckLimits(l surehook.Limits) error {
	switch {
	case len(l.Waits) > 100 || slices.ContainsFunc(l.Waits, func(d time.Duration) bool { return d < time.Millisecond || d > 24*time.Hour }):
		return surehook.Invalid("limits.waits_ms", "must be at most 100 retry delays, each from 1 ms to 24 h")
	case l.Attempts < 0 || l.Attempts > 100:
		return surehook.Invalid("limits.attempts", "must be 1 to 100")
	case l.Timeout != 0 && (l.Timeout < 100*time.Millisecond || l.Timeout > time.Minute):
		return surehook.Invalid("limits.timeout_ms", "must be 100 to 60000")
	case l.Rate != 0 && !(l.Rate >= 0.001 && l.Rate <= 100_000): // also rejects NaN
		return surehook.Invalid("limits.rate_per_second", "must be 0.001 to 100000, or 0 for no limit")
	case l.MaxWait != 0 && (l.MaxWait < time.Millisecond || l.MaxWait > 24*time.Hour):
		return surehook.Invalid("limits.max_wait", "must be 1 ms to 24 h")
	case l.Concurrency < 0 || l.Concurrency > 256:
		return surehook.Invalid("limits.concurrency", "must be 1 to 256")
	case l.InitialConcurrency < 0 || l.InitialConcurrency > 1024:
		return surehook.Invalid("limits.initial_concurrency", "must be 1 to 1024")
	case l.Concurrency > 0 && l.InitialConcurrency > l.Concurrency:
		return surehook.Invalid("limits.initial_concurrency", fmt.Sprintf("must not exceed the concurrency cap of %d", l.Concurrency))
	}
	return nil
}

// CheckSuccessStatuses validates the extra success statuses of a profile or an endpoint.
func CheckSuccessStatuses(statuses []int) error {
	if len(statuses) > 20 {
		return surehook.Invalid("success_statuses", "must have at most 20 entries")
	}
	if i := slices.IndexFunc(statuses, func(status int) bool { return status < 200 || status > 599 }); i >= 0 {
		return surehook.Invalid(fmt.Sprintf("success_statuses[%d]", i), "must be an HTTP status from 200 to 599")
	}
	return nil
}
