package schedule

import (
	"slices"
	"testing"

	"github.com/surehook/surehook"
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
