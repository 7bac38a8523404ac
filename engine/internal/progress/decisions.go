package progress

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// maxShared bounds the list that a node shares with the others.
const maxShared = 10_000

// Decisions remembers the endpoints at which this node has made progress that the store does
// not show, because it stored no attempt. It is safe for concurrent use.
type Decisions struct {
	monotonic func() time.Time

	mu     sync.Mutex
	latest map[int64]time.Time // by endpoint
}

// NewDecisions returns an empty set.
func NewDecisions(monotonic func() time.Time) *Decisions {
	return &Decisions{monotonic: monotonic, latest: map[int64]time.Time{}}
}

// Note records a decision about one of an endpoint's deliveries.
func (d *Decisions) Note(endpoint int64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.latest[endpoint] = d.monotonic()
}

// Recent returns the endpoints with a decision in the last stalledAfter, in ascending order.
// It forgets the others.
func (d *Decisions) Recent() []int64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	now := d.monotonic()
	maps.DeleteFunc(d.latest, func(_ int64, at time.Time) bool { return now.Sub(at) >= stalledAfter })
	keys := slices.Sorted(maps.Keys(d.latest))
	return keys[:min(len(keys), maxShared)]
}
