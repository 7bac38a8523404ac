package egress

import (
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/surehook/surehook"
)

const (
	failureMemory      = 25 * time.Hour   // outlasts the longest retry delay
	maxFailedAddresses = 16               // per origin
	noAlternativeFor   = 10 * time.Second // how long an origin's other addresses are left alone after they did not connect
)

// originFailures lists the addresses of an origin whose latest request failed. It is
// immutable, and nil means that there are none. It only orders the addresses of an answer,
// so it never adds one that the guard has not approved.
type originFailures struct {
	addrs    []netip.Addr // the oldest failure first
	from, to time.Time    // when the list applies
}

func (f *originFailures) has(addr netip.Addr) bool { return f != nil && slices.Contains(f.addrs, addr) }

// prefers reports whether no address of an answer is a better choice than addr.
func (f *originFailures) prefers(addr netip.Addr, ans *answer) bool {
	if f == nil {
		return true
	}
	rank := slices.Index(f.addrs, addr) // -1 if it has not failed
	return rank < 0 || !slices.ContainsFunc(ans.addrs, func(other netip.Addr) bool { return slices.Index(f.addrs, other) < rank })
}

// dialOrder returns at most maxDials addresses: the one that connected last, the others,
// and then those that failed. A failed address always keeps a place, because it may be the
// only one that this node can reach.
func (f *originFailures) dialOrder(ans *answer, connected netip.Addr) []netip.Addr {
	if len(ans.addrs) == 1 {
		return ans.addrs
	}
	order := make([]netip.Addr, 0, maxDials)
	if ans.has(connected) && !f.has(connected) {
		order = append(order, connected)
	}
	for _, addr := range ans.addrs {
		if addr != connected && !f.has(addr) && len(order) < maxDials {
			order = append(order, addr)
		}
	}
	if f == nil {
		return order
	}
	failed := slices.DeleteFunc(slices.Clone(f.addrs), func(addr netip.Addr) bool { return !ans.has(addr) })
	if len(failed) > 0 {
		order = append(order[:min(len(order), maxDials-1)], failed...)
	}
	return order[:min(len(order), maxDials)]
}

// failedAddresses steers requests away from the broken addresses of hosts that have several.
// It is separate from the pool, which forgets an origin with its last connection.
type failedAddresses struct {
	mu      sync.RWMutex
	origins map[string]*originFailures
}

func (s *failedAddresses) of(origin string, now time.Time) *originFailures {
	s.mu.RLock()
	f := s.origins[origin]
	s.mu.RUnlock()
	if f == nil || now.Before(f.from) || now.After(f.to) {
		return nil
	}
	return f
}

// learn notes what a finished attempt says about its address.
func (s *failedAddresses) learn(a *attempt, ans *answer) {
	if a.res.Code == surehook.OK && !a.avoid.has(a.peer) {
		return
	}
	if a.res.Cancelled || !a.peer.IsValid() {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	origin := a.req.Target.key
	var next originFailures
	if f := s.origins[origin]; f != nil {
		next = *f
		next.addrs = slices.DeleteFunc(slices.Clone(f.addrs), func(addr netip.Addr) bool { return addr == a.peer })
	}
	switch a.res.Status {
	case 0, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		now := a.now()
		next.addrs = append(next.addrs[max(len(next.addrs)+1-maxFailedAddresses, 0):], a.peer)
		next.to = now.Add(failureMemory)
		if !a.avoid.prefers(a.peer, ans) { // otherwise every request would open a connection in vain
			next.from = now.Add(noAlternativeFor)
		}
	default:
		if a.res.Code != surehook.OK { // this address may be worse than those that are avoided
			next.addrs = nil
		}
	}
	s.store(origin, &next)
}

// store evicts an arbitrary origin if there are too many.
func (s *failedAddresses) store(origin string, f *originFailures) {
	delete(s.origins, origin)
	if len(f.addrs) == 0 {
		return
	}
	if s.origins == nil {
		s.origins = map[string]*originFailures{}
	}
	for other := range s.origins {
		if len(s.origins) < maxOrigins {
			break
		}
		delete(s.origins, other)
	}
	s.origins[origin] = f
}
