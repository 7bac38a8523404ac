package app

import (
	"context"
	"os"
	"runtime"
	"runtime/debug"
	runtimemetrics "runtime/metrics"
	"sync"
	"sync/atomic"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// By default Go collects when the heap has doubled. That is too often for a small
// heap, and wastes memory when the heap holds large bodies or many connections.
const (
	heapHeadroom     = 36 << 20
	minGCPercent     = 40
	defaultGCPercent = 100
	maxGCPercent     = 800

	// Every collection marks all endpoints, even idle ones. More headroom for them keeps the
	// cost per event level, up to a bound. Connections get none, because they follow the load.
	headroomPerEndpoint = 4 << 10
	maxHeapHeadroom     = 2 * heapHeadroom
)

var (
	startGCTuning  sync.Once
	countEndpoints atomic.Pointer[func() int] // nil unless a server is running
)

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

// containerMemoryPercent leaves room for SQLite's cache and the program's code, which the collector does not count.
const containerMemoryPercent = 70

// limitHeapToContainer makes the collector work harder as the process nears the memory limit
// of its control group. The target that tuneGC sets is a multiple of the live heap, so it can
// be far too high for a cycle after a burst. GOMEMLIMIT takes precedence.
func limitHeapToContainer() {
	if os.Getenv("GOMEMLIMIT") != "" {
		return
	}
	limit, err := memlimit.FromCgroup()
	if err != nil {
		return // there is no limit, or this is not Linux
	}
	debug.SetMemoryLimit(int64(limit / 100 * containerMemoryPercent))
}

// addEndpointHeadroom makes the heap's headroom follow count until the app stops.
func (a *App) addEndpointHeadroom(count func() int) {
	countEndpoints.Store(&count)
	a.stack.push("the heap's headroom", func(context.Context) error {
		countEndpoints.CompareAndSwap(&count, nil)
		return nil
	})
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
	endpoints := 0
	if count := countEndpoints.Load(); count != nil {
		endpoints = (*count)()
	}
	debug.SetGCPercent(gcPercent(live, endpoints))
	// Objects under 16 bytes can share an allocation and may never be cleaned up.
	runtime.AddCleanup(new([32]byte), func(struct{}) { tuneGC() }, struct{}{})
}

func gcPercent(live uint64, endpoints int) int {
	headroom := min(heapHeadroom+headroomPerEndpoint*uint64(max(endpoints, 0)), maxHeapHeadroom)
	return int(min(max(100*headroom/max(live, 1), minGCPercent), maxGCPercent))
}
