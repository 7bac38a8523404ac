package dispatch

import (
	"slices"

	"golang.org/x/time/rate"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/limiter"
)

// share is this node's part of an endpoint's cap: the whole where it is alone,
// else an equal part, rounded down. Where that is nothing, the endpoint's home
// node has the whole cap and the others none. So the cap holds over all nodes,
// but for the seconds in which they learn of one that came or went.
func share(lease *surehook.Lease, endpoint int64, limit int) int {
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
func senders(lease *surehook.Lease, endpoint int64) []int64 {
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

// mix is the finaliser of SplitMix64: every bit of v moves every bit of it.
func mix(v uint64) uint64 {
	v = (v ^ v>>30) * 0xbf58476d1ce4e5b9
	v = (v ^ v>>27) * 0x94d049bb133111eb
	return v ^ v>>31
}

// cap is what this node may have in flight at the endpoint: nothing while it is
// paused, and never anything where events are pulled. Callers hold mu.
func (l *lane) cap(lease *surehook.Lease) int {
	switch {
	case l.route.Limits.Paused || l.route.Pulled():
		return 0
	case l.route.adaptive:
		return l.route.concurrency
	}
	return share(lease, l.key, l.route.concurrency)
}

// setBounds gives the limiter this node's part of the endpoint's concurrency, and
// reports whether the node may send at all. Callers hold mu.
func (l *lane) setBounds(lease *surehook.Lease) bool {
	maximum := l.cap(lease)
	if maximum == 0 {
		return false
	}
	sharing := senders(lease, l.key)
	nodes := max(len(sharing), 1)
	secondary := nodes > 1 && l.d.opt.Announcer != nil && home(sharing, l.key) != lease.Epoch
	l.limiter.Configure(l.route.limiterConfig(maximum, nodes, secondary))
	if l.standingBy() {
		l.wake(l.limiter.StandbyUntil())
		return false
	}
	return true
}

// limiterConfig returns the limits of a node whose part of the cap is maximum.
func (r *route) limiterConfig(maximum, nodes int, secondary bool) limiter.Config {
	c := limiter.Config{Initial: maximum, Maximum: maximum, Nodes: nodes, Timeout: r.timeout}
	if r.adaptive {
		c.Initial = max(initialConcurrency/nodes, minInitialConcurrency)
		c.Secondary = secondary && r.Limits.Rate == 0 // a node has only its part of a rate limit
	}
	return c
}

// mine tells whether this node sends to the endpoint at all.
func (l *lane) mine() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	lease := l.d.store.Lease()
	return l.cap(&lease) > 0 && !l.standingBy()
}

// standingBy reports whether the lane leaves its receiver to the endpoint's home node.
// Callers hold mu.
func (l *lane) standingBy() bool {
	until := l.limiter.StandbyUntil()
	return !until.IsZero() && l.d.now().Before(until)
}

// handOver tells the home node about due rows that only this node knows of, if this
// node will not send them. Callers hold mu.
func (l *lane) handOver() {
	if l.standingBy() {
		l.d.opt.Announcer.Announce(l.key)
	}
}

// atRate sets the limiter to this node's part of the endpoint's rate. Where one
// node has the whole cap it has the whole rate. Callers hold mu.
func (l *lane) atRate() {
	perSecond := l.route.Limits.Rate
	lease := l.d.store.Lease()
	if n := len(senders(&lease, l.key)); n > 1 && l.route.concurrency >= n {
		perSecond /= float64(n)
	}
	if l.rate.Limit() != rate.Limit(perSecond) {
		l.rate.SetLimit(rate.Limit(perSecond))
		l.rate.SetBurst(burst(perSecond))
	}
}

func burst(perSecond float64) int { return max(int(perSecond), 1) }
