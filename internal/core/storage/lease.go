package storage

import (
	"time"
)

// Lease is a node's right to claim deliveries. Deliveries of another epoch are no
// longer its own, and it must not start an attempt that could last beyond Until.
type Lease struct {
	Epoch int64
	Until time.Time // monotonic
	// Length is how long a new lease lasts, or 0 if it never ends. Every attempt must fit in it.
	Length time.Duration
	Nodes  []int64 // the epochs of all delivering nodes, ascending; nil if there is no other
	// Silent has the nodes of Nodes that missed several renewals. For each epoch it lists,
	// in ascending order, the keys of the endpoints whose deliveries that node still holds.
	Silent map[int64][]int64
	// Generation increases whenever the store may have lost committed data, as in a failover
	// or a restore. Everything that was read from it earlier must then be read again.
	// It is 0 if that cannot happen while the store is open.
	Generation int64
	// Shared reports whether another node uses the store, even one that does not deliver.
	Shared bool
}

// Lasts reports whether the lease holds for d from now. It checks the wall clock too,
// because the monotonic clock stops while a machine sleeps.
func (l Lease) Lasts(now time.Time, d time.Duration) bool {
	end := now.Add(d)
	return !end.After(l.Until) && !end.Round(0).After(l.Until.Round(0))
}

// Node is a process that uses the store.
type Node struct {
	Epoch     int64  // of its lease
	Name      string // the host name, unless another is configured
	Delivers  bool   // false if it only serves the API
	StartedAt time.Time
	Lost      bool // its lease has expired, and its deliveries have not been released yet
}
