package dispatch

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

func TestALockPausesOnlyItsOwnEndpoint(t *testing.T) {
	bubble(t, func(k *desk) {
		k.endpoint(1)
		k.endpoint(2)
		var unlocked atomic.Bool
		k.m.failing(func(call string, outcomes []surehook.Outcome) error {
			if call != "record" || unlocked.Load() {
				return nil
			}
			if slices.ContainsFunc(outcomes, func(o surehook.Outcome) bool { return o.Delivery.EndpointKey == 1 }) {
				return storage.Locked(surehook.Errorf(surehook.Unavailable, "locked"))
			}
			return nil
		})
		const events = 20
		for range events {
			k.publish(1, 1, 2)
			after(time.Second)
		}
		after(5 * time.Minute)
		want(t, "requests to the locked endpoint", k.w.count(host(1)), 1)
		want(t, "requests to the other endpoint", k.w.count(host(2)), events)
		want(t, "rows", k.left(), events)

		unlocked.Store(true)
		after(time.Minute)
		want(t, "requests after the lock", k.w.count(host(1)), events)
		want(t, "rows after the lock", k.left(), 0)
	})
}
