package dispatch

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/storage"
)

// twoNodes is a store that is shared with another node, and that counts announcements.
type twoNodes struct {
	*model
	announced atomic.Int64
}

func (s *twoNodes) Announce(int64) { s.announced.Add(1) }

func (s *twoNodes) Lease() storage.Lease {
	lease := s.model.Lease()
	lease.Nodes = []int64{lease.Epoch, lease.Epoch + 1}
	return lease
}

// Announcements can start scans on every node, so a scan that announced its rows would repeat forever.
func TestScanDoesNotAnnounceRows(t *testing.T) {
	s := &twoNodes{}
	bubble(t, func(k *desk) {
		key := int64(1)
		for lease := s.Lease(); schedule.Home(&lease, key) == lease.Epoch; {
			key++
		}
		k.endpoint(key, func(e *surehook.Endpoint) { e.Limits.Concurrency = 0 })
		var requests atomic.Int64
		k.w.use(func(context.Context, string, string) egress.Result {
			if requests.Add(1) <= 100 {
				return egress.Result{Status: 200}
			}
			return egress.Result{Code: surehook.Status5xx, Status: 503}
		})
		for range 200 {
			k.publish(1, key)
			after(10 * time.Millisecond)
		}
		if stats, _ := k.LaneStats(key); stats.Limit > 0 {
			t.Fatal("the node did not leave the endpoint to its home node")
		}
		after(2 * time.Minute)
		before := s.announced.Load()
		k.Look()
		after(time.Second)
		want(t, "announcements after a scan", int(s.announced.Load()-before), 0)
	}, func(o *Options) {
		s.model = o.Store.(*model)
		o.Store = s
	})
}
