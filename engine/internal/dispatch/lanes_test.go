package dispatch

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

const untilDropped = (laneIdleMinutes + 2) * time.Minute

func TestALaneExistsOnlyWhileItIsUsed(t *testing.T) {
	bubble(t, func(k *desk) {
		for key := range int64(100) {
			k.endpoint(key + 1)
		}
		dormant, known := k.LaneStats(1)
		if !known {
			t.Error("a dormant endpoint has no statistics")
		}
		want(t, "its limit", dormant.Limit, initialConcurrency)
		want(t, "lanes at first", len(k.all()), 0)
		for round := range 2 {
			k.publish(1, 1)
			synctest.Wait()
			want(t, "requests", k.w.count(host(1)), round+1)
			want(t, "lanes after an event", len(k.all()), 1)
			after(untilDropped)
			want(t, "lanes after a pause", len(k.all()), 0)
			want(t, "reported lanes", k.Stats().Lanes, 100)
			want(t, "closed breakers", k.Stats().Closed, 100)
		}
	})
}

func TestALaneWithPendingDeliveriesIsKept(t *testing.T) {
	bubble(t, func(k *desk) {
		k.endpoint(1, func(e *surehook.Endpoint) { e.Limits.Waits = []time.Duration{time.Hour} })
		k.w.use(fails500)
		k.publish(1, 1)
		synctest.Wait()
		l := k.lane(1)
		after(untilDropped)
		if k.lane(1) != l {
			t.Error("the lane was replaced")
		}
		after(time.Hour)
		want(t, "requests", k.w.count(host(1)), 2)
	})
}

func TestALowRateLimitOutlastsAnIdleLane(t *testing.T) {
	bubble(t, func(k *desk) {
		k.endpoint(1, func(e *surehook.Endpoint) { e.Limits.Rate = 1.0 / 3600 })
		k.publish(1, 1)
		after(untilDropped)
		k.publish(1, 1)
		after(time.Minute)
		want(t, "requests within the hour", k.w.count(host(1)), 1)
		after(time.Hour)
		want(t, "requests", k.w.count(host(1)), 2)
	})
}

// Another node stores the row, and this one is not notified.
func TestADormantEndpointSendsWhenItIsResumed(t *testing.T) {
	bubble(t, func(k *desk) {
		k.endpoint(1, func(e *surehook.Endpoint) { e.Limits.Paused = true })
		k.m.append(&surehook.Event{ID: "evt_1", Type: "a", Data: []byte("1")}, []storage.Target{{EndpointKey: 1}})
		k.change(1, func(e *surehook.Endpoint) { e.Limits.Paused = false })
		after(time.Second)
		want(t, "requests", k.w.count(host(1)), 1)
	})
}
