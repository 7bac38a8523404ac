package egress

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"
)

// Resolver looks up one address family of a fully qualified name. *net.Resolver implements it.
type Resolver interface {
	LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error)
}

// DefaultDNSCache is how long an answer serves in production.
const DefaultDNSCache = 5 * time.Second

const (
	lookupLimit     = 10 * time.Second // of one shared look-up, whoever still waits
	maxCachedHosts  = 10_000
	unresolvedGrace = time.Minute // how long a proxy's target counts as unresolvable here

	keepAddresses = 15 * time.Minute // how long the last approved addresses replace a failing lookup
	fallBackAfter = 2 * time.Second  // the limit of a lookup that has such addresses
	familyGrace   = 3 * time.Second  // how long one family's addresses wait for the other's
	maxProxyWait  = 5 * time.Second  // for a lookup that the proxy can do instead
)

// answer is one host's addresses, judged once for as long as they serve.
type answer struct {
	addrs  []netip.Addr
	err    error
	public error // the verdict without allowed networks being required
	lifted error // the verdict when only allowed networks count
	until  time.Time

	resolved time.Time // when a name server gave the addresses
	fallback bool      // the latest lookup has failed, for one family or both
}

// replaces reports whether the answer may be used if a lookup fails now. a may be nil.
func (a *answer) replaces(now time.Time) bool {
	if a == nil || a.err != nil || a.public != nil {
		return false
	}
	return now.Sub(a.resolved) < keepAddresses
}

// stillFailing reports whether the host's lookups failed so recently that nobody should wait for the next.
func (a *answer) stillFailing(now time.Time) bool {
	return a.replaces(now) && a.fallback && now.Sub(a.until) < lookupLimit
}

func (a *answer) hasAll(addrs []netip.Addr) bool {
	return !slices.ContainsFunc(addrs, func(addr netip.Addr) bool { return !a.has(addr) })
}

func (a *answer) verdict(lifted bool) error {
	if lifted {
		return a.lifted
	}
	return a.public
}

func (a *answer) has(addr netip.Addr) bool {
	for _, x := range a.addrs {
		if x == addr {
			return true
		}
	}
	return false
}

type flight struct {
	done chan struct{}
	ans  *answer
}

// lookups shares one look-up per host among all callers, and its answer for
// a short while.
type lookups struct {
	guard *Guard
	via   Resolver
	ttl   time.Duration // 0: an answer serves only those who waited for it
	grace time.Duration // how long a failure is remembered
	now   func() time.Time

	fallBackAfter time.Duration
	familyGrace   time.Duration

	ctx  context.Context
	stop context.CancelFunc
	wg   sync.WaitGroup

	mu      sync.Mutex
	closed  bool
	cache   map[string]*answer
	flights map[string]*flight
}

func newLookups(g *Guard, via Resolver, ttl, grace time.Duration, now func() time.Time) *lookups {
	if via == nil {
		via = systemResolver()
	}
	l := &lookups{guard: g, via: via, ttl: ttl, grace: grace, now: now, fallBackAfter: fallBackAfter, familyGrace: familyGrace,
		cache: map[string]*answer{}, flights: map[string]*flight{}}
	l.ctx, l.stop = context.WithCancel(context.Background())
	return l
}

func (l *lookups) close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	l.stop()
	l.wg.Wait()
}

// cached returns an answer that still serves, or nil.
func (l *lookups) cached(host string, now time.Time) *answer {
	if l.ttl <= 0 && l.grace <= 0 {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if a := l.cache[host]; a != nil && now.Before(a.until) {
		return a
	}
	return nil
}

// lookup resolves host, joining a look-up in flight. It returns ctx's error
// if that ends first; the look-up goes on for the others.
func (l *lookups) lookup(ctx context.Context, host string) (*answer, error) {
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return nil, errClosed
	}
	now := l.now()
	last := l.cache[host]
	if last != nil && now.Before(last.until) {
		l.mu.Unlock()
		return last, last.err // it has landed since the caller looked
	}
	f := l.join(host)
	l.mu.Unlock()
	if last.stillFailing(now) {
		return last, nil
	}
	select {
	case <-f.done:
		return f.ans, f.ans.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// join returns the host's running lookup, and starts one if necessary. The caller holds l.mu.
func (l *lookups) join(host string) *flight {
	f := l.flights[host]
	if f == nil {
		f = &flight{done: make(chan struct{})}
		l.flights[host] = f
		l.wg.Add(1)
		go l.fly(f, host, l.cache[host])
	}
	return f
}

// failsNow reports whether a lookup of host fails, even if its cached answer is still fresh.
// It returns false if ctx has ended.
func (l *lookups) failsNow(ctx context.Context, host string) bool {
	l.mu.Lock()
	if l.closed {
		l.mu.Unlock()
		return false
	}
	f := l.join(host)
	l.mu.Unlock()
	select {
	case <-f.done:
		return f.ans.fallback || lookupFailed(f.ans.err)
	case <-time.After(l.fallBackAfter):
		return true
	case <-ctx.Done():
		return false
	}
}

// fly runs a shared lookup. last is the host's previous answer, or nil.
func (l *lookups) fly(f *flight, host string, last *answer) {
	defer l.wg.Done()
	a := l.answerOf(host, last)
	f.ans = a

	l.mu.Lock()
	delete(l.flights, host)
	delete(l.cache, host)
	serves := l.ttl
	if a.err != nil {
		serves = l.grace
	}
	if now := l.now(); serves > 0 && !l.closed {
		a.until = now.Add(serves)
		l.makeRoom(now)
		l.cache[host] = a
	}
	l.mu.Unlock()
	close(f.done)
}

// answerOf asks for a host's addresses. If the name servers fail, it returns the last
// approved ones, unless the part of the response that did arrive contradicts them. Otherwise
// that part is the answer: an address that never arrived is never dialed.
func (l *lookups) answerOf(host string, last *answer) *answer {
	limit := lookupLimit
	if now := l.now(); last.replaces(now) && !last.stillFailing(now) {
		limit = l.fallBackAfter
	}
	ctx, cancel := context.WithTimeout(l.ctx, limit)
	defer cancel()
	addrs, err := l.both(ctx, host)
	now := l.now()
	switch {
	case lookupFailed(err) && last.replaces(now) && last.hasAll(addrs):
		kept := *last
		kept.fallback = true
		return &kept
	case len(addrs) == 0:
		return &answer{err: err}
	}
	return &answer{addrs: addrs, resolved: now, fallback: err != nil, public: l.guard.judgeAll(addrs, false), lifted: l.guard.judgeAll(addrs, true)}
}

// makeRoom bounds the cache: expired answers go first, then any.
func (l *lookups) makeRoom(now time.Time) {
	if len(l.cache) < maxCachedHosts {
		return
	}
	for h, a := range l.cache {
		if !now.Before(a.until) {
			delete(l.cache, h)
		}
	}
	for h := range l.cache {
		if len(l.cache) < maxCachedHosts {
			return
		}
		delete(l.cache, h)
	}
}

type half struct {
	addrs []netip.Addr
	err   error
}

// both asks for A and AAAA separately and at once. A family that fails with a response counts as
// empty. If one does not respond, the error comes with the other family's addresses.
//
// Those addresses wait much longer than the 50 ms of RFC 8305, because a late response is not added
// afterwards. The guard should see it, and it may have the only family that this node can reach.
func (l *lookups) both(ctx context.Context, host string) ([]netip.Addr, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	grace := time.AfterFunc(lookupLimit, cancel) // the first addresses shorten it
	defer grace.Stop()
	family := func(network string) half {
		addrs, err := l.via.LookupNetIP(ctx, network, host+".") // the trailing dot keeps search domains out
		if len(addrs) > 0 {
			grace.Reset(l.familyGrace)
		}
		return half{addrs, err}
	}
	six := make(chan half, 1)
	go func() { six <- family("ip6") }()
	h4 := family("ip4")
	h6 := <-six
	addrs := merge(h4.addrs, h6.addrs)
	switch {
	case timedOut(h4.err) || timedOut(h6.err):
		return addrs, errNoResponse
	case len(addrs) > 0:
		return addrs, nil
	case otherFamily(h6.err):
		// The library hides IPv4-mapped addresses in AAAA records; a host
		// that has nothing else is hiding something too.
		return nil, &BlockedError{Reason: "IPv4-mapped addresses only"}
	case !conclusive(h4.err) || !conclusive(h6.err):
		return nil, errLookupFailed
	case len(l.guard.allow) > 0:
		return nil, errNoSuchLocalHost
	}
	return nil, errNoSuchHost
}

func timedOut(err error) bool {
	var d *net.DNSError
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) ||
		errors.As(err, &d) && d.IsTimeout
}

// merge alternates the families, IPv6 first, without duplicates, so that the
// first two dials try both.
func merge(a4, a6 []netip.Addr) []netip.Addr {
	out := make([]netip.Addr, 0, len(a4)+len(a6))
	add := func(a netip.Addr) {
		a = a.Unmap()
		for _, x := range out {
			if x == a {
				return
			}
		}
		out = append(out, a)
	}
	for i := range max(len(a4), len(a6)) {
		if i < len(a6) {
			add(a6[i])
		}
		if i < len(a4) {
			add(a4[i])
		}
	}
	return out
}

// dnsError is a look-up without a usable answer, in our words: the library's
// hold the server's address and the name with its dot.
type dnsError struct{ text string }

func (e *dnsError) Error() string { return e.text }

var (
	errNoResponse      = &dnsError{"the DNS server did not respond"}
	errLookupFailed    = &dnsError{"the DNS lookup failed"}
	errNoSuchHost      = &dnsError{"no such host, or it has no address"}
	errNoSuchLocalHost = &dnsError{errNoSuchHost.text + "; search domains are not used, so give an internal host's full name"}
)

// lookupFailed reports whether a lookup has left it unknown whether the host exists.
func lookupFailed(err error) bool {
	return errors.Is(err, errNoResponse) || errors.Is(err, errLookupFailed)
}

// resolve returns the addresses that t may be reached at, all of them judged.
func (c *Client) resolve(ctx context.Context, t *Target, now time.Time, deadline time.Time) (*answer, error) {
	if t.addr.IsValid() {
		return t.literal, c.judgeAll(t.literal.addrs, t.lifted)
	}
	if isLocalhost(t.host) {
		return c.localhost()
	}
	a := c.dns.cached(t.host, now)
	if a == nil {
		if c.proxy != nil && !t.lifted { // the proxy needs time for its own lookup
			deadline = now.Add(min(deadline.Sub(now)/2, maxProxyWait))
		}
		ctx, cancel := context.WithDeadline(ctx, deadline)
		defer cancel()
		var err error
		a, err = c.dns.lookup(ctx, t.host)
		if errors.Is(err, context.DeadlineExceeded) {
			return nil, errNoResponse
		}
		if a == nil {
			return nil, err
		}
	}
	if a.err != nil {
		return nil, a.err
	}
	return a, a.verdict(t.lifted)
}

// localhost answers for itself (RFC 6761), and only as far as the operator
// allowed: most machines have both addresses, and allowing one is enough.
func (c *Client) localhost() (*answer, error) {
	a := &answer{}
	for _, addr := range []netip.Addr{netip.AddrFrom4([4]byte{127, 0, 0, 1}), netip.IPv6Loopback()} {
		if c.allowed(addr) {
			a.addrs = append(a.addrs, addr)
		}
	}
	if len(a.addrs) == 0 {
		return nil, &BlockedError{Addr: netip.IPv6Loopback(), Reason: "loopback", Hint: true}
	}
	return a, nil
}
