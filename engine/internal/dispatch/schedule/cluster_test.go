package schedule

import (
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/profile"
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
				running += share(&storage.Lease{Epoch: epoch, Nodes: nodes, Silent: map[int64][]int64{silent: held}}, endpoint, limit)
			}
			want := limit
			if slices.Contains(held, endpoint) {
				want -= share(&storage.Lease{Epoch: silent, Nodes: nodes}, endpoint, limit)
			}
			if running != want {
				t.Errorf("endpoint %d with cap %d: the running nodes may send %d, want %d", endpoint, limit, running, want)
			}
		}
	}
}

// After a restart, every node's scan finds the same rows. While many lanes wait for a claim, only
// the home node sends them. Rows that another node knows of by other means are never left.
func TestOnlyTheHomeNodeSendsScannedRowsWhileClaimsAreCrowded(t *testing.T) {
	for _, c := range []struct {
		name    string
		crowded bool
		profile string
		event   func(due time.Time) Event
		shared  bool // every node sends
	}{
		{"crowded", true, profile.Standard.Name, scannedAt, false},
		{"not crowded", false, profile.Standard.Name, scannedAt, true},
		{"fixed schedule", true, profile.Pylota.Name, scannedAt, true},
		{"known only here", true, profile.Standard.Name, func(due time.Time) Event { return DueAt{Class: storage.Retries, Time: due} }, true},
	} {
		for seed := range uint64(20) {
			w := newWorld(t, seed)
			w.nodes = 2
			w.endpoint.Profile = c.profile
			w.lane = NewLane(w, w.policy(), false)
			if c.crowded {
				w.otherBytes = 1
			}
			w.store(100).Attempt = 1
			w.step(c.event(w.StoreNow()))
			w.run(time.Minute)

			isHome := Home(new(w.Lease()), w.endpoint.Key) == w.epoch
			if sent, want := len(w.rows) == 0, isHome || c.shared; sent != want {
				t.Errorf("%s, endpoint %d, home node %t: sent is %t, want %t", c.name, seed, isHome, sent, want)
			}

			w.nodes = 1 // the home node has left, and a scan follows
			w.step(Scanned{Due: w.StoreNow()})
			w.run(time.Minute)
			if len(w.rows) != 0 {
				t.Errorf("%s, endpoint %d: the last node did not send the retry", c.name, seed)
			}
		}
	}
}

func scannedAt(due time.Time) Event { return Scanned{Due: due} }
