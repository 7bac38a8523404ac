package schedule

import (
	"reflect"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/profile"
)

// An endpoint's unset limits come from its profile. Its own retry delays also set the number of attempts.
func TestEffectiveLimits(t *testing.T) {
	own := []time.Duration{time.Second, 2 * time.Second}
	for _, c := range []struct {
		profile   profile.Profile
		own, want surehook.Limits
	}{
		{profile.Standard, surehook.Limits{}, surehook.Limits{Waits: profile.Standard.Retry.Waits, Attempts: 8, Timeout: 15 * time.Second, Concurrency: 8}},
		{profile.Pylota, surehook.Limits{Attempts: 3}, surehook.Limits{Waits: profile.Pylota.Retry.Waits, Attempts: 3, Timeout: 15 * time.Second, Concurrency: 8}},
		{profile.Standard, surehook.Limits{Waits: own, Timeout: time.Second, Rate: 2, Concurrency: 1}, surehook.Limits{Waits: own, Attempts: 3, Timeout: time.Second, Rate: 2, Concurrency: 1}},
	} {
		if got := EffectiveLimits(c.own, c.profile); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s %+v: %+v, want %+v", c.profile.Name, c.own, got, c.want)
		}
	}
}

func TestTheInitialConcurrencyIsDividedAndCapped(t *testing.T) {
	for _, c := range []struct{ initial, defaultCap, nodes, maximum, want int }{
		{0, 0, 2, 1024, 16},
		{1024, 0, 2, 1024, 512},
		{1, 0, 2, 1024, 1},
		{10, 100, 2, 50, 5},
		{1024, 100, 2, 50, 50},
		{2, 2, 3, 2, 2}, // one node has the whole cap
	} {
		e := &surehook.Endpoint{Limits: surehook.Limits{InitialConcurrency: c.initial}}
		policy := NewPolicy(e, profile.Standard, Defaults{Concurrency: c.defaultCap})
		if got := policy.limiterConfig(c.maximum, c.nodes, false).Initial; got != c.want {
			t.Errorf("%+v: got %d", c, got)
		}
	}
}
