package auth

import (
	"context"
	"testing"
	"time"

	"github.com/surehook/surehook"
)

func TestFetchesDuringAMinuteOfTraffic(t *testing.T) {
	for name, c := range map[string]struct {
		lifetime           time.Duration
		downAfter          int // fetches
		accepted, rejected bool
		fetches, failures  int
	}{
		"long lifetime":                  {lifetime: time.Hour, downAfter: 100, fetches: 1},
		"short lifetime":                 {lifetime: 4 * time.Second, downAfter: 100, fetches: 20},
		"receiver always responds 401":   {lifetime: time.Hour, downAfter: 100, rejected: true, fetches: 7},
		"receiver often responds 401":    {lifetime: time.Hour, downAfter: 100, accepted: true, rejected: true, fetches: 70},
		"token server is down":           {fetches: 60, failures: 600},
		"token outlasts failed renewals": {lifetime: 40 * time.Second, downAfter: 1, fetches: 31, failures: 200},
	} {
		now, fetches, failures := time.Now(), 0, 0
		cache := new(Tokens).For(1, surehook.Credentials{OAuth2: &surehook.OAuth2{}}, func() time.Time { return now })
		fetch := func(context.Context) (*token, error) {
			if fetches++; fetches > c.downAfter {
				return nil, errTokenTimeout
			}
			return &token{lifetime: c.lifetime}, nil
		}
		for range 600 {
			if got, err := cache.get(t.Context(), fetch); err != nil {
				failures++
			} else if c.rejected {
				got.accepted.Store(c.accepted)
				cache.reject(got)
			}
			now = now.Add(100 * time.Millisecond)
		}
		if fetches != c.fetches || failures != c.failures {
			t.Errorf("%s: %d fetches and %d failures, want %d and %d", name, fetches, failures, c.fetches, c.failures)
		}
	}
}
