package dispatch

import (
	"slices"

	"github.com/surehook/surehook/internal/core/storage"
)

// maxHeld bounds the list that a node shares with the others.
const maxHeld = 10_000

// Held returns the keys of the endpoints that a fault holds on this node, in ascending order.
func (f *Faults) Held() []int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	var keys []int64
	for key, fault := range f.endpoints {
		if fault.holds {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys[:min(len(keys), maxHeld)]
}

// SetOtherNodes takes the epochs of the other nodes that cannot send to an endpoint, by the
// endpoint's key. The remaining nodes share its limits, and one of them becomes its home.
func (f *Faults) SetOtherNodes(faulted map[int64][]int64) {
	previous := *f.others.Swap(&faulted)
	for endpoint, nodes := range faulted {
		if !slices.Equal(nodes, previous[endpoint]) {
			f.d.Wake(endpoint)
		}
	}
}

// removeFaulted removes those nodes from a lease. This node always stays, so that it keeps trying.
func (f *Faults) removeFaulted(lease *storage.Lease, endpoint int64) {
	if faulted := (*f.others.Load())[endpoint]; faulted != nil {
		lease.Nodes = slices.DeleteFunc(slices.Clone(lease.Nodes), func(epoch int64) bool { return slices.Contains(faulted, epoch) })
	}
}
