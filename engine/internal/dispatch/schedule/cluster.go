package schedule

import (
	"slices"

	"github.com/surehook/surehook/internal/core/storage"
)

// share is this node's part of an endpoint's cap: the whole where it is alone,
// else an equal part, rounded down. Where that is nothing, the endpoint's home
// node has the whole cap and the others none. So the cap holds over all nodes,
// but for the seconds in which they learn of one that came or went.
func share(lease *storage.Lease, endpoint int64, limit int) int {
	nodes := senders(lease, endpoint)
	n := len(nodes)
	if n <= 1 {
		return limit
	}
	if limit >= n {
		return limit / n
	}
	if home(nodes, endpoint) == lease.Epoch {
		return limit
	}
	return 0
}

// senders returns the nodes that share an endpoint. A silent node counts only while it
// holds some of the endpoint's deliveries, because it may still be sending them.
func senders(lease *storage.Lease, endpoint int64) []int64 {
	if len(lease.Silent) == 0 {
		return lease.Nodes
	}
	return slices.DeleteFunc(slices.Clone(lease.Nodes), func(node int64) bool {
		held, silent := lease.Silent[node]
		_, holds := slices.BinarySearch(held, endpoint)
		return silent && !holds
	})
}

// home is the node that an endpoint falls to: the one with the highest hash, so
// that few endpoints move when a node comes or goes.
func home(nodes []int64, endpoint int64) int64 {
	var best uint64
	var out int64
	for _, n := range nodes {
		if h := mix(uint64(n)*0x9e3779b97f4a7c15 ^ uint64(endpoint)); h >= best {
			best, out = h, n
		}
	}
	return out
}

// Home returns the node that does an endpoint's periodic work.
func Home(lease *storage.Lease, endpoint int64) int64 {
	if len(lease.Nodes) <= 1 {
		return lease.Epoch
	}
	return home(lease.Nodes, endpoint)
}

// mix is the finaliser of SplitMix64: every bit of v moves every bit of it.
func mix(v uint64) uint64 {
	v = (v ^ v>>30) * 0xbf58476d1ce4e5b9
	v = (v ^ v>>27) * 0x94d049bb133111eb
	return v ^ v>>31
}
