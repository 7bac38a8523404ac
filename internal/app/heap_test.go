package app

import (
	"runtime"
	"runtime/debug"
	"testing"
)

func TestGCPercentKeepsTheHeadroomWithinBounds(t *testing.T) {
	for live, want := range map[uint64]int{0: maxGCPercent, heapHeadroom / 2: 200, 2 * heapHeadroom: 50, 1 << 40: minGCPercent} {
		if got := gcPercent(live); got != want {
			t.Errorf("%d live bytes: %d%%, want %d%%", live, got, want)
		}
	}
}

func TestGCTargetFollowsTheLiveHeap(t *testing.T) {
	t.Setenv("GOGC", "")
	debug.SetGCPercent(defaultGCPercent)
	RaiseHeapFloor()
	large := make([]byte, 3*heapHeadroom)
	defer runtime.KeepAlive(large)
	for range 1000 {
		runtime.GC()
		if currentGCPercent() == minGCPercent {
			return
		}
	}
	t.Errorf("the target stayed at %d%%", currentGCPercent())
}
