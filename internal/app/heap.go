package app

import (
	"os"
	"runtime"
	"runtime/debug"
	runtimemetrics "runtime/metrics"
	"sync"
)

// By default Go collects when the heap has doubled. That is too often for a small
// heap, and wastes memory when the heap holds large bodies or many connections.
const (
	heapHeadroom     = 36 << 20
	minGCPercent     = 40
	defaultGCPercent = 100
	maxGCPercent     = 800

	// A collection's cost grows with the objects that have pointers, such as endpoints.
	// More headroom for them keeps the cost per event level, up to a bound.
	headroomPerScanned = 4
	maxHeapHeadroom    = 2 * heapHeadroom
)

var startGCTuning sync.Once

// RaiseHeapFloor lets the heap grow by 36 to 72 MiB or 40% between collections,
// whichever is more. It does nothing if GOGC is set, or if the program has chosen
// another target, as a test binary does.
func RaiseHeapFloor() {
	if os.Getenv("GOGC") != "" {
		return
	}
	if currentGCPercent() == defaultGCPercent {
		startGCTuning.Do(tuneGC)
	}
}

func currentGCPercent() uint64 {
	sample := []runtimemetrics.Sample{{Name: "/gc/gogc:percent"}}
	runtimemetrics.Read(sample)
	return sample[0].Value.Uint64()
}

// tuneGC sets the collector's target, and runs again after the next collection.
func tuneGC() {
	samples := []runtimemetrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}, {Name: "/gc/scan/globals:bytes"}}
	runtimemetrics.Read(samples)
	var live uint64
	for _, s := range samples {
		if s.Value.Kind() == runtimemetrics.KindUint64 {
			live += s.Value.Uint64()
		}
	}
	scanned := []runtimemetrics.Sample{{Name: "/gc/scan/heap:bytes"}}
	runtimemetrics.Read(scanned)
	debug.SetGCPercent(gcPercent(live, scanned[0].Value.Uint64()))
	// Objects under 16 bytes can share an allocation and may never be cleaned up.
	runtime.AddCleanup(new([32]byte), func(struct{}) { tuneGC() }, struct{}{})
}

func gcPercent(live, scanned uint64) int {
	headroom := min(max(headroomPerScanned*scanned, heapHeadroom), maxHeapHeadroom)
	return int(min(max(100*headroom/max(live, 1), minGCPercent), maxGCPercent))
}
