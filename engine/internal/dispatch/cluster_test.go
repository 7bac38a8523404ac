package dispatch

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
)

// With any cap, the running nodes use all of it unless the silent node may still be sending,
// and the parts never add up to more than the cap.
func TestSilentNodeKeepsOnlyEndpointsThatItHolds(t *testing.T) {
	const silent = 2
	nodes := []int64{1, silent, 3}
	held := []int64{3, 10, 11, 12, 13, 40}
	for endpoint := int64(1); endpoint <= 50; endpoint++ {
		for _, limit := range []int{1, 2, 6} {
			running := 0
			for _, epoch := range []int64{1, 3} {
				running += share(&surehook.Lease{Epoch: epoch, Nodes: nodes, Silent: map[int64][]int64{silent: held}}, endpoint, limit)
			}
			want := limit
			if slices.Contains(held, endpoint) {
				want -= share(&surehook.Lease{Epoch: silent, Nodes: nodes}, endpoint, limit)
			}
			if running != want {
				t.Errorf("endpoint %d with cap %d: the running nodes may send %d, want %d", endpoint, limit, running, want)
			}
		}
	}
}

// twoNodes is a store that is shared with another node, and that counts announcements.
type twoNodes struct {
	*model
	announced atomic.Int64
}

func (s *twoNodes) Announce(int64) { s.announced.Add(1) }

func (s *twoNodes) Lease() surehook.Lease {
	lease := s.model.Lease()
	lease.Nodes = []int64{lease.Epoch, lease.Epoch + 1}
	return lease
}

// Announcements can start scans on every node, so a scan that announced its rows would repeat forever.
func TestScanDoesNotAnnounceRows(t *testing.T) {
	s := &twoNodes{}
	bubble(t, func(k *desk) {
		key := int64(1)
		for lease := s.Lease(); home(lease.Nodes, key) == lease.Epoch; {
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
		if k.lane(key).mine() {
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
