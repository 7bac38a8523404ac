// Package fairshare divides a node's requests and bytes in flight between tenants.
//
// A request in flight cannot be preempted, so isolation needs headroom. Capacity
// is split into three pools: a reserve for endpoints with nothing in flight, a
// reserve for endpoints that are responding or have little in flight, and a shared
// pool. Freed capacity goes to the waiting tenant that holds the fewest requests,
// and among equals to the one that has held them for the shortest time.
//
// The package has no clock or goroutines. A Scheduler is safe for concurrent use.
package fairshare

import (
	"sync"
	"time"
)

// Scheduler grants capacity to flows. T is the lane that a flow belongs to.
type Scheduler[T any] struct {
	mu       sync.Mutex
	pools    pools
	flows    int
	expected int // flows that may be added later
	tenants  map[string]*tenant[T]
	queues   [queueCount]waitQueue[T]
	clock    time.Duration // the highest timeHeld at which a waiting tenant was served
	tickets  int64
}

type tenant[T any] struct {
	name     string
	flows    int
	held     int
	timeHeld time.Duration
	ticket   int64 // breaks ties in order of arrival
	waiting  [queueCount]waitList[T]
}

// Flow is one endpoint's account with the scheduler.
type Flow[T any] struct {
	lane   T
	tenant *tenant[T]
	held   int
	need   Need
	queue  int // where the flow is waiting, or notWaiting
}

// Need describes the request that a flow wants to start.
type Need struct {
	Bytes      int
	Responsive bool // the endpoint has just responded quickly
	Slow       bool // the endpoint's last request was slow or timed out
}

// Grant is the permission for one request. It must be released exactly once.
type Grant[T any] struct {
	flow *Flow[T]
	pool *pool
	cost int
}

// Lane returns the lane of the flow that holds the grant.
func (g *Grant[T]) Lane() T { return g.flow.lane }

// Covers reports whether the grant is sufficient for a request of this size.
func (g *Grant[T]) Covers(bytes int) bool { return cost(bytes) <= g.cost }

// New returns a scheduler for at most this many requests and bytes in flight.
func New[T any](requests, bytes int) *Scheduler[T] {
	s := &Scheduler[T]{pools: newPools(requests, bytes), tenants: make(map[string]*tenant[T])}
	for i := range s.queues {
		s.queues[i].id = i
	}
	return s
}

// Add registers a flow of a tenant.
func (s *Scheduler[T]) Add(tenantName string, lane T) *Flow[T] {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.tenants[tenantName]
	if t == nil {
		t = &tenant[T]{name: tenantName}
		s.tenants[tenantName] = t
	}
	t.flows++
	s.flows++
	s.pools.resize(s.flows + s.expected)
	return &Flow[T]{lane: lane, tenant: t, queue: notWaiting}
}

// Expect reserves capacity for n flows besides those that were added.
func (s *Scheduler[T]) Expect(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.expected = n
	s.pools.resize(s.flows + s.expected)
}

// Remove unregisters a flow. Its grants must still be released.
func (s *Scheduler[T]) Remove(f *Flow[T]) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.dequeue(f)
	if f.tenant.flows--; f.tenant.flows == 0 {
		delete(s.tenants, f.tenant.name)
	}
	s.flows--
	s.pools.resize(s.flows + s.expected)
}

// Acquire returns a grant, or queues the flow and returns nil. A later Release
// returns the queued flow's grant. A flow waits for one grant at a time.
func (s *Scheduler[T]) Acquire(f *Flow[T], need Need) *Grant[T] {
	s.mu.Lock()
	defer s.mu.Unlock()
	f.need = need
	// Bytes that a waiting request is accumulating must not go to later, smaller ones.
	overtakes := cost(need.Bytes) > 0 && s.queues[largeQueue].Len()+s.queues[largeQueue|idleQueue].Len() > 0
	if p := s.pools.find(need, f.held, f.tenant.held); p != nil && (p != &s.pools.shared || !overtakes || p.requests == 0) {
		return s.grant(f, p)
	}
	s.enqueue(f)
	return nil
}

// Release returns a grant that was held for the given time. The caller must pass
// the resulting grants to their flows.
func (s *Scheduler[T]) Release(g *Grant[T], held time.Duration) []*Grant[T] {
	s.mu.Lock()
	defer s.mu.Unlock()
	g.flow.tenant.timeHeld += held
	s.account(g, -1)
	var grants []*Grant[T]
	for f, p := s.next(); f != nil; f, p = s.next() {
		s.clock = max(s.clock, f.tenant.timeHeld)
		grants = append(grants, s.grant(f, p))
	}
	return grants
}

// Waiting reports whether a flow is queued, and whether bytes are the reason.
func (s *Scheduler[T]) Waiting(f *Flow[T]) (waiting, forBytes bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	waiting = f.queue != notWaiting
	return waiting, waiting && cost(f.need.Bytes) > 0 && s.pools.shared.requests < s.pools.shared.maxRequests
}

// InFlight returns the number of unreleased grants.
func (s *Scheduler[T]) InFlight() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pools.inFlight()
}

// next returns the first flow in fair order that a pool can admit.
func (s *Scheduler[T]) next() (best *Flow[T], from *pool) {
	for i := range s.queues {
		f := s.queues[i].head()
		if f == nil || (best != nil && !f.tenant.before(best.tenant)) {
			continue
		}
		if p := s.pools.find(f.need, f.held, f.tenant.held); p != nil {
			best, from = f, p
		}
	}
	return best, from
}

func (s *Scheduler[T]) grant(f *Flow[T], p *pool) *Grant[T] {
	s.dequeue(f)
	s.tickets++
	f.tenant.ticket = s.tickets
	g := &Grant[T]{flow: f, pool: p, cost: cost(f.need.Bytes)}
	s.account(g, 1)
	return g
}

// account adds a grant to its pool, flow and tenant (n = 1) or removes it (n = -1).
func (s *Scheduler[T]) account(g *Grant[T], n int) {
	g.pool.requests += n
	g.pool.bytes += n * g.cost
	g.flow.held += n
	g.flow.tenant.held += n
	s.reorder(g.flow.tenant)
}
