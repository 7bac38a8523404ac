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
		k.m.failing(func(call string, outcomes []storage.Outcome) error {
			if call != "record" || unlocked.Load() {
				return nil
			}
			if slices.ContainsFunc(outcomes, func(o storage.Outcome) bool { return o.Delivery.EndpointKey == 1 }) {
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

// A try takes 20 ms, or 500 ms if it meets a lock, as on a distant database.
func TestManyEndpointsResumeSoonAfterATableLock(t *testing.T) {
	const endpoints = 600
	for name, tc := range map[string]struct {
		lasts       time.Duration
		stillLocked int64 // the first endpoints stay locked afterwards
		within      time.Duration
	}{
		"brief":                     {lasts: 3 * time.Second, within: 2 * time.Second},
		"each endpoint has met it":  {lasts: 6 * time.Minute, within: 2 * time.Second},
		"one endpoint stays locked": {lasts: 3 * time.Second, stillLocked: 1, within: 7 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(k *desk) {
				var lockedUpTo atomic.Int64
				lockedUpTo.Store(endpoints)
				k.m.failing(func(call string, outcomes []storage.Outcome) error {
					if call != "record" {
						return nil
					}
					limit := lockedUpTo.Load()
					if slices.ContainsFunc(outcomes, func(o storage.Outcome) bool { return o.Delivery.EndpointKey <= limit }) {
						<-time.After(500 * time.Millisecond)
						return storage.Locked(surehook.Errorf(surehook.Unavailable, "locked"))
					}
					<-time.After(20 * time.Millisecond)
					return nil
				})
				for key := range int64(endpoints) {
					k.endpoint(key + 1)
					k.publish(1, key+1)
				}
				after(tc.lasts)
				want(t, "rows during the lock", k.left(), endpoints)

				lockedUpTo.Store(tc.stillLocked)
				after(tc.within)
				want(t, "rows after the lock", k.left(), int(tc.stillLocked))

				lockedUpTo.Store(0)
				after(time.Minute)
				want(t, "rows at the end", k.left(), 0)
				want(t, "outcomes at the end", k.recorder.backlog(), 0)
			})
		})
	}
}
