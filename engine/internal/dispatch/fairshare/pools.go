package fairshare

// FreeBytes of each request do not count against the byte budget. The limit on
// requests bounds them, and small events never wait for large ones.
const FreeBytes = 8 << 10

// fewInFlight is the number of requests up to which an endpoint may use a reserve
// before it has responded.
const fewInFlight = 4

func cost(bytes int) int { return max(bytes-FreeBytes, 0) }

type pool struct {
	requests, maxRequests int
	bytes, maxBytes       int
}

func (p *pool) free() int { return p.maxRequests - p.requests }

// fits reports whether there is room for a request. One that is larger than the
// whole pool is admitted alone.
func (p *pool) fits(cost int) bool {
	return p.free() > 0 && (cost == 0 || p.bytes == 0 || p.bytes+cost <= p.maxBytes)
}

func (p *pool) halfEmpty(cost int) bool {
	return 2*p.requests < p.maxRequests && (cost == 0 || 2*(p.bytes+cost) <= p.maxBytes)
}

// pools decides which part of the capacity a request may use.
type pools struct {
	maxRequests              int
	idle, responsive, shared pool
}

func newPools(requests, bytes int) pools {
	return pools{
		maxRequests: requests,
		idle:        pool{maxBytes: bytes / 16 * 11},
		responsive:  pool{maxBytes: bytes / 16, maxRequests: requests / 8},
		shared:      pool{maxBytes: bytes / 4},
	}
}

// resize reserves one request per flow and a margin for new flows, up to half of
// the capacity.
func (p *pools) resize(flows int) {
	p.idle.maxRequests = min(flows+p.maxRequests/16, p.maxRequests/2)
	p.shared.maxRequests = p.maxRequests - p.idle.maxRequests - p.responsive.maxRequests
}

func (p *pools) inFlight() int { return p.idle.requests + p.responsive.requests + p.shared.requests }

// find returns the pool that admits a request, or nil. A tenant's use of a reserve
// is bounded by a multiple of its free part, so that one tenant cannot exhaust it.
func (p *pools) find(n Need, flowHeld, tenantHeld int) *pool {
	c := cost(n.Bytes)
	switch {
	case p.inFlight() >= p.maxRequests: // a pool may be over its size after resize
		return nil
	case flowHeld == 0 && p.idle.fits(2*c) && (p.idle.halfEmpty(c) || (!n.Slow && tenantHeld < 16*p.idle.free())):
		return &p.idle
	case p.shared.fits(c):
		return &p.shared
	case n.Slow || !p.responsive.fits(c):
		return nil
	case n.Responsive && tenantHeld < 16*p.responsive.free(), flowHeld < fewInFlight && p.responsive.halfEmpty(c):
		return &p.responsive
	}
	return nil
}
