package app

import (
	"runtime"
	"runtime/debug"
	"testing"
)

func TestGCPercentKeepsTheHeadroomWithinBounds(t *testing.T) {
	for live, want := range map[uint64]int{0: maxGCPercent, heapHeadroom / 2: 200, 2 * heapHeadroom: 50, 1 << 40: minGCPercent} {
		if got := gcPercent(live, 0); got != want {
			t.Errorf("%d live bytes: %d%%, want %d%%", live, got, want)
		}
	}
}

func TestManyEndpointsGetMoreHeadroom(t *testing.T) {
	for endpoints, want := range map[int]int{0: 100, 1000: 110, 10_000: 200, 1_000_000: 200} {
		if got := gcPercent(heapHeadroom, endpoints); got != want {
			t.Errorf("%d endpoints: %d%%, want %d%%", endpoints, got, want)
		}
	}
}

func TestGCTargetFollowsTheLiveHeap(t *testing.T) {
	t.Setenv("GOGC", "")
	debug.SetGCPercent(defaultGCPercent)
	RaiseHeapFloor()
	large := make([]byte, 3*maxHeapHeadroom)
	defer runtime.KeepAlive(large)
	for range 1000 {
		runtime.GC()
		if currentGCPercent() == minGCPercent {
			return
		}
	}
	t.Errorf("the target stayed at %d%%", currentGCPercent())
}
