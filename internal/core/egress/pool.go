package egress

import (
	"bufio"
	"context"
	"crypto/tls"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/surehook/surehook/internal/core/system/budget"
)

// conn is one guarded connection. It carries one request at a time.
type conn struct {
	nc      net.Conn // TLS or plain
	tcp     net.Conn
	socket  pausableConn // wraps tcp
	raw     syscall.RawConn
	remote  netip.AddrPort
	host    *hostPool
	born    time.Time
	idleAt  time.Time
	keep    time.Duration // how long the receiver says it keeps it idle; 0: unknown
	proxied bool
	abort   func() // ends every wait on the connection

	lim  limitReader
	br   *bufio.Reader
	dead bool // set by peek
	peek func(fd uintptr)

	tls12       *tls.Conn // set if the receiver can renegotiate
	handshakeID []byte    // tls-unique of the first handshake

	h2     *http2Conn // nil for HTTP/1.1
	noALPN bool       // the TLS handshake selected no protocol

	stage connStage
	trial time.Duration // how long it may stay idle while others wait; see displacement

	inHost link[conn] // in hostPool.idle
	inPool link[conn] // in pool.lru
}

type hostPool struct {
	key   string
	idle  list[conn] // most recently used first
	open  int        // connections, idle or not, and dials
	wait  list[waiter]
	first netip.Addr // the address that worked last

	displacement displacement

	opening atomic.Int32 // connections that are being opened
	gate    budget.Gate  // see awaitTurn
}

type limits struct {
	total, perHost, idlePerHost, idle int
	idleFor, age                      time.Duration
}

// pool keeps connections per origin. Its sockets are bounded, and it has no
// goroutine of its own: a timer runs while something is idle. Taking and
// returning a connection take amortized constant time.
type pool struct {
	limits
	now func() time.Time

	mu      sync.Mutex
	hosts   map[string]*hostPool
	lru     list[conn]   // idle connections, most recently used first
	count   int          // of idle connections
	sockets int          // counted from before the dial until after the close
	wait    list[waiter] // requests blocked by the total limit
	closing []*conn      // closed by unlock
	timer   *time.Timer
	armed   bool
	closed  bool
}

// idleReserve is how many of an origin's idle connections a request that may hang leaves.
const idleReserve = 2

// connRequest describes the connection that a request needs.
type connRequest struct {
	key      string
	ans      *answer
	avoid    *originFailures
	fresh    bool // do not reuse a connection
	mayHang  bool // see Request.MayHang
	deadline time.Time
}

// waiter is a request that is waiting for a connection.
type waiter struct {
	ready          chan struct{}
	inHost, inPool link[waiter]
}

func (w *waiter) leave() {
	w.inHost.remove()
	w.inPool.remove()
}

func wakeFirst(queue *list[waiter]) {
	if queue.front != nil {
		w := queue.front.item
		w.leave()
		close(w.ready)
	}
}

func newPool(l limits, now func() time.Time) *pool {
	return &pool{limits: l, now: now, hosts: map[string]*hostPool{}}
}

// unlock releases the lock, closes the connections that were dropped under it,
// and wakes a waiter if a socket is available.
func (p *pool) unlock() {
	if closing := p.closing; closing != nil {
		p.closing = nil
		p.mu.Unlock()
		for _, c := range closing {
			c.close()
		}
		p.mu.Lock()
		p.sockets -= len(closing)
	}
	if p.hasSocket() {
		wakeFirst(&p.wait)
	}
	p.mu.Unlock()
}

func (p *pool) full() bool { return p.total > 0 && p.sockets >= p.total }

func (p *pool) hostFull(h *hostPool) bool { return p.perHost > 0 && h.open >= p.perHost }

func (p *pool) hasSocket() bool { return !p.full() || p.count > 0 }

// takeSocket counts a new socket and releases the lock. At the limit, the socket
// replaces the least recently used idle connection. hasSocket must be true.
func (p *pool) takeSocket() {
	if p.full() {
		evicted := p.lru.back.item
		p.detach(evicted)
		defer evicted.close()
	} else {
		p.sockets++
	}
	p.unlock()
}

// borrowSocket reserves a socket for a parallel dial, without waiting.
func (p *pool) borrowSocket() bool {
	p.mu.Lock()
	if !p.hasSocket() {
		p.unlock()
		return false
	}
	p.takeSocket()
	return true
}

func (p *pool) returnSocket() {
	p.mu.Lock()
	p.sockets--
	p.unlock()
}

// get returns a connection to reuse, or nil and the right to dial one, which the
// caller ends with opened or failed. The caller checks that a reused
// connection is still alive. get waits while a limit is reached.
func (p *pool) get(ctx context.Context, r *connRequest) (*conn, *hostPool, error) {
	p.mu.Lock()
	for waited := false; !p.closed; waited = true {
		h, now := p.hosts[r.key], p.now()
		if h == nil {
			h = &hostPool{key: r.key, gate: budget.NewGate(connectStepsPerCore)}
		}
		if c := p.take(h, r, now); c != nil {
			wakeFirst(&h.wait) // there may be room for more
			p.unlock()
			return c, h, nil
		}
		p.hosts[r.key] = h // dropping the last stale connection took it out
		mayDial := !p.hostFull(h)
		if mayDial && p.hasSocket() {
			h.open++
			wakeFirst(&h.wait)
			p.takeSocket()
			return nil, h, nil
		}
		p.await(ctx, p.enqueue(h, mayDial, waited), r.deadline.Sub(now))
		if ctx.Err() != nil || !p.now().Before(r.deadline) {
			wakeFirst(&h.wait) // pass on a wake-up that this request may have received
			p.forgetUnused(h)
			p.unlock()
			return nil, nil, or(ctx.Err(), errBusy)
		}
		p.forgetUnused(h)
	}
	p.unlock()
	return nil, nil, errClosed
}

// enqueue adds a waiter. A request that has already waited keeps its place.
func (p *pool) enqueue(h *hostPool, needsSocket, waited bool) *waiter {
	w := &waiter{ready: make(chan struct{})}
	push := (*list[waiter]).pushBack
	if waited {
		push = (*list[waiter]).pushFront
	}
	push(&h.wait, &w.inHost, w)
	if needsSocket {
		push(&p.wait, &w.inPool, w)
	}
	return w
}

// await releases the lock while it waits.
func (p *pool) await(ctx context.Context, w *waiter, timeout time.Duration) {
	p.unlock()
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	select {
	case <-w.ready:
	case <-timer.C:
	case <-ctx.Done():
	}
	p.mu.Lock()
	w.leave()
}

// take finds a connection that may be reused, and drops those that never may again.
func (p *pool) take(h *hostPool, r *connRequest, now time.Time) *conn {
	if h.displacement.due() {
		return nil
	}
	if r.fresh {
		p.makeRoom(h)
		return nil
	}
	if r.mayHang && p.keepsReserve(h) {
		return nil
	}
	for k := h.idle.front; k != nil; {
		c := k.item
		k = k.next
		switch {
		case p.expired(c, now) || !c.serves(r.ans):
			p.drop(c)
		case r.avoid.prefers(c.remote.Addr(), r.ans): // the others stay open, or an overloaded host would get more handshakes
			p.unlink(c)
			return c
		}
	}
	p.makeRoom(h)
	return nil
}

// makeRoom closes an idle connection if h could not open a new one otherwise.
func (p *pool) makeRoom(h *hostPool) {
	if p.hostFull(h) && h.idle.back != nil {
		p.drop(h.idle.back.item)
	}
}

// keepsReserve reports whether h has only its reserve, and there is room to dial instead.
func (p *pool) keepsReserve(h *hostPool) bool {
	if p.hostFull(h) || p.full() {
		return false
	}
	return h.idle.size <= idleReserve
}

// serves reports whether c leads where the latest answer says. A proxy's own
// address has nothing to do with the answer.
func (c *conn) serves(ans *answer) bool { return c.proxied || ans.has(c.remote.Addr()) }

func (p *pool) expired(c *conn, now time.Time) bool {
	if p.age > 0 && now.Sub(c.born) >= p.age {
		return true
	}
	idle := now.Sub(c.idleAt)
	return idle >= p.idleFor || c.keep > 0 && idle >= c.keep
}

// drop takes c out of the pool. The next unlock closes it.
func (p *pool) drop(c *conn) {
	p.detach(c)
	p.closing = append(p.closing, c)
}

func (p *pool) detach(c *conn) {
	p.unlink(c)
	c.markClosed()
	p.closedOne(c.host)
}

// dropIdleSince closes the connections of h that have been idle since t or earlier.
// Equal times count, because the clock of Windows is coarse.
func (p *pool) dropIdleSince(h *hostPool, t time.Time) {
	p.mu.Lock()
	for h.idle.back != nil && !h.idle.back.item.idleAt.After(t) {
		p.drop(h.idle.back.item)
	}
	p.unlock()
}

// closedOne gives back the right to one connection.
func (p *pool) closedOne(h *hostPool) {
	h.open--
	wakeFirst(&h.wait)
	p.forgetUnused(h)
}

func (p *pool) forgetUnused(h *hostPool) {
	if h.open == 0 && h.wait.size == 0 && p.hosts[h.key] == h {
		delete(p.hosts, h.key)
	}
}

// failed gives back the right to dial.
func (p *pool) failed(h *hostPool) {
	p.mu.Lock()
	p.sockets--
	p.closedOne(h)
	p.unlock()
}

// firstOf returns the address of h that worked last.
func (p *pool) firstOf(h *hostPool) netip.Addr {
	p.mu.Lock()
	defer p.mu.Unlock()
	return h.first
}

// opened records a successful dial.
func (p *pool) opened(c *conn) {
	p.mu.Lock()
	c.host.first = c.remote.Addr()
	if _, handshook := c.nc.(*tls.Conn); handshook {
		c.markAccepted()
	}
	p.unlock()
}

// put ends one request on c: it's kept if reusable, else closed.
func (p *pool) put(c *conn, reusable bool) {
	p.mu.Lock()
	defer p.unlock()
	switch h := c.host; {
	case p.closed, !reusable, h.idle.size >= p.idlePerHost:
		p.drop(c)
	default:
		c.markAccepted()
		p.link(c)
		p.displace(h)
		wakeFirst(&h.wait)
	}
}

// link makes c idle and evicts the least recently used connection if too many are.
func (p *pool) link(c *conn) {
	c.idleAt = p.now()
	c.host.idle.pushFront(&c.inHost, c)
	p.lru.pushFront(&c.inPool, c)
	if p.count++; p.count > p.idle {
		p.drop(p.lru.back.item)
	}
	if !p.armed && p.count > 0 {
		p.arm()
	}
}

func (p *pool) unlink(c *conn) {
	c.inHost.remove()
	c.inPool.remove()
	p.count = p.lru.size
}

func (p *pool) arm() {
	p.armed = true
	every := max(p.idleFor/4, 10*time.Millisecond)
	if p.timer == nil {
		p.timer = time.AfterFunc(every, p.sweep)
	} else {
		p.timer.Reset(every)
	}
}

// sweep closes what has been idle too long.
func (p *pool) sweep() {
	p.mu.Lock()
	defer p.unlock()
	now := p.now()
	for k := p.lru.back; k != nil; {
		c := k.item
		k = k.prev
		if p.expired(c, now) {
			p.drop(c)
		}
	}
	p.armed = false
	if p.count > 0 && !p.closed {
		p.arm()
	}
}

// close closes what is idle; what is in use is closed when it's put back.
func (p *pool) close() {
	p.mu.Lock()
	defer p.unlock()
	p.closed = true
	if p.timer != nil {
		p.timer.Stop()
	}
	for p.lru.back != nil {
		p.drop(p.lru.back.item)
	}
	for _, h := range p.hosts {
		for h.wait.size > 0 {
			wakeFirst(&h.wait)
		}
	}
}

func (c *conn) close() {
	// Not through TLS: a peer that doesn't read would hold the alert.
	_ = c.tcp.Close()
}
