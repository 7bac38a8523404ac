package relay

import (
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/retry"
	"github.com/surehook/surehook/internal/relay/config"
	"github.com/surehook/surehook/profile"
)

func TestLastRetryDelayKeepsItsWindow(t *testing.T) {
	subscriber := func(maxDelay time.Duration) surehook.RetryPolicy {
		s := &config.Subscriber{Retry: config.Retry{MaxAttempts: 8, BaseDelay: 500 * time.Millisecond, MaxDelay: maxDelay}}
		return profile.PurpleWolf.Retry.With(webhook(s, 1).Limits)
	}
	custom := surehook.Limits{Waits: []time.Duration{time.Second, 1000 * time.Second}}
	for name, c := range map[string]struct {
		policy surehook.RetryPolicy
		millis [3]int64 // shortest, median and longest delay
	}{
		"default maximum":           {subscriber(10 * time.Minute), [3]int64{25_600, 32_000, 38_400}},
		"maximum inside the window": {subscriber(35 * time.Second), [3]int64{25_600, 30_300, 35_000}},
		"maximum reached":           {subscriber(10 * time.Second), [3]int64{8000, 9000, 10_000}},
		"custom purple-wolf delays": {profile.PurpleWolf.Retry.With(custom), [3]int64{800_000, 1_000_000, 1_200_000}},
		"custom sentinel delays":    {profile.Sentinel.Retry.With(custom), [3]int64{1_000_000, 1_000_000, 1_000_000}},
	} {
		for i, random := range []float64{0, 0.5, 1} {
			got, _ := retry.Next(c.policy, retry.Attempts(c.policy)-1, 0, random)
			if got.Round(time.Millisecond).Milliseconds() != c.millis[i] {
				t.Errorf("%s, random %v: got %v, want %d ms", name, random, got, c.millis[i])
			}
		}
	}
}
