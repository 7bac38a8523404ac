package egress

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"net"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/system/socket"
)

// Config is the operator's settings. The zero value is the strict guard with
// no DNS cache.
type Config struct {
	// AllowNetworks are for development: inside them, and only there, the
	// rules on scheme, IP literals, ports and names don't hold.
	AllowNetworks []netip.Prefix
	// AllowHTTP permits http URLs, on port 80 too. All other rules still apply to them.
	AllowHTTP bool
	// OwnHosts are refused as targets, as "host" or "host:port".
	OwnHosts []string

	Resolver Resolver      // nil: the system's name servers, asked in pure Go
	DNSCache time.Duration // how long an answer serves; 0: not at all. See DefaultDNSCache

	// Proxy is an HTTP proxy that every connection goes through by CONNECT.
	// The URL rules hold before it, and so do the address rules where the
	// target resolves here; where it doesn't, the proxy decides. The
	// environment's proxies are ignored. With the scheme socks5, the proxy is
	// given the approved address, so the target must resolve here.
	Proxy *url.URL
	// ProxyCertificate returns the client certificate for an https proxy. It may be nil.
	ProxyCertificate func(*tls.CertificateRequestInfo) (*tls.Certificate, error)
	// Log receives the proxy's reasons for refusals. It may be nil.
	Log *slog.Logger

	// Dial opens connections to addresses that were judged, in place of the
	// kernel: for receivers in memory. One that isn't a socket serves one request.
	Dial func(ctx context.Context, to netip.AddrPort) (net.Conn, error)

	RootCAs            *x509.CertPool // nil: the system's, SSL_CERT_FILE included
	ClientCertificates []tls.Certificate

	// MaxConns bounds the sockets to receivers or the proxy, whether connecting,
	// in use or idle. At the limit a new connection replaces the least recently
	// used idle one, or waits if none is idle. DNS queries are not counted.
	// 0 means no limit.
	MaxConns int

	MaxConnsPerHost int           // 0: 256
	MaxIdlePerHost  int           // 0: 32
	MaxIdle         int           // 0: 512
	IdleTimeout     time.Duration // 0: 60 s
	MaxConnAge      time.Duration // 0: 10 min

	MaxResponseBody   int64 // 0: 4 KiB
	MaxResponseHeader int64 // 0: 32 KiB
}

func or[T comparable](v, otherwise T) T {
	var zero T
	if v == zero {
		return otherwise
	}
	return v
}

// Field is one header field, sent in the given order and spelling.
type Field struct{ Name, Value string }

// Request is one POST, or one GET.
type Request struct {
	Target         *Target
	Method         string  // of a request with a body: PUT, PATCH or DELETE; empty: POST
	Get            bool    // ask for something; there is no body then
	Answer         bool    // what a 2xx answer says is asked for: its body may take all of the time
	Header         []Field // reserved names are left out; see ReservedHeader
	Body           []byte
	Timeout        time.Duration // of the whole attempt; 0: 15 s
	ConnectTimeout time.Duration // of resolving, and of connecting; 0: all of Timeout

	TLS           *TLSCredentials // nil: the client's settings
	LargeResponse bool            // read up to MaxLargeResponse bytes of the body

	// ResendOnIdleClose sends the request once more, on a new connection, if a reused
	// connection ends without a response soon after the request was written. The
	// receiver has usually not seen the first request, but that is not certain.
	ResendOnIdleClose bool

	// MayHang marks a request whose receiver is not responding. It leaves the origin's
	// last idle connections to other requests, which would otherwise have to dial.
	MayHang bool
}

// ShortConnectTimeout is the ConnectTimeout of requests that no profile describes.
const ShortConnectTimeout = 5 * time.Second

// MaxLargeResponse is the body limit of a request that sets LargeResponse.
const MaxLargeResponse = 64 << 10

// bodyLimit returns the number of response body bytes to keep.
func (c *Client) bodyLimit(r *Request) int64 {
	if r.LargeResponse {
		return MaxLargeResponse
	}
	return c.maxBody
}

// payload returns the body to send.
func (r *Request) payload() []byte {
	if r.Get {
		return nil
	}
	return r.Body
}

// Phases are the times that an attempt spent.
type Phases struct {
	Resolve, Connect, TLS, Write, Wait, Read, Total time.Duration
}

// Result is what became of an attempt.
type Result struct {
	Code surehook.Code
	// Cancelled: the context ended before the deadline and before an answer.
	// Nobody's failure; the receiver may or may not have the request.
	Cancelled   bool
	Status      int      // 0: no answer
	Err         string   // short; the host at most, never a path, query or header. Only a redirect's has the path that it leads to
	RetryAfter  []string // as received
	ContentType string
	Body        []byte // the first bytes, as sent: neither decoded nor inflated
	Truncated   bool   // Body isn't all of it
	Phases      Phases
	Reused      bool
	Proto       string
	Remote      netip.AddrPort // the HTTP proxy's, if there is one

	// Header has "name:value\n" for each response header, with names in lower case.
	// A success omits Date and the framing and connection headers.
	Header          string
	HeaderTruncated bool // some headers did not fit

	ContentEncoding string // the header's value, even if it did not fit in Header

	// Suspect is set if the request may have failed because of the operator's resolver or proxy.
	Suspect *Dependency
}

// Client sends attempts. It's safe for concurrent use.
type Client struct {
	*Guard
	dns       *lookups
	dial      dialer
	proxy     *proxyDialer
	pool      *pool
	tls       atomic.Pointer[tls.Config]
	http2     originSet // origins that refused HTTP/1.1
	failed    failedAddresses
	maxBody   int64
	maxHeader int64
	now       func() time.Time

	resolverCheck *Dependency
	proxyCheck    *Dependency // nil without a proxy
	tunnelCheck   *Dependency // for a tunnelError
}

// SetTLS sets the trusted authorities and client certificates of new connections. It
// drops cached sessions, because a resumed session keeps its old certificate.
func (c *Client) SetTLS(roots *x509.CertPool, certificates []tls.Certificate) {
	c.tls.Store(&tls.Config{
		MinVersion:         tls.VersionTLS12,
		RootCAs:            roots,
		Certificates:       certificates,
		NextProtos:         []string{alpnHTTP1},
		ClientSessionCache: tls.NewLRUClientSessionCache(maxOrigins),
		Renegotiation:      tls.RenegotiateOnceAsClient,
	})
}

// New makes a client.
func New(cfg Config) (*Client, error) {
	c := &Client{
		Guard:     NewGuard(cfg.AllowNetworks, cfg.OwnHosts),
		maxBody:   or(cfg.MaxResponseBody, 4<<10),
		maxHeader: or(cfg.MaxResponseHeader, 32<<10),
		now:       time.Now,
	}
	now := func() time.Time { return c.now() }
	c.Guard.http = cfg.AllowHTTP
	c.dial.guard, c.dial.via = c.Guard, cfg.Dial
	c.dial.proxyNames = systemResolver()
	c.SetTLS(cfg.RootCAs, cfg.ClientCertificates)
	grace := time.Duration(0)
	if cfg.Proxy != nil && cfg.Proxy.Scheme == "socks5" {
		var err error
		if c.dial.via, err = socksDialer(cfg.Proxy, c.dial.dialProxy); err != nil {
			return nil, err
		}
		c.proxyCheck = NewDependency(Proxy, socksCheck(cfg.Proxy, c.dial.dialProxy))
	} else if cfg.Proxy != nil {
		p, err := newProxyDialer(&cfg, &c.tls, c.dial.dialProxy)
		if err != nil {
			return nil, err
		}
		c.proxy, grace = p, unresolvedGrace
		c.proxyCheck = NewDependency(Proxy, p.check)
		c.tunnelCheck = NewDependency(Proxy, p.checkTunnels)
	}
	c.dns = newLookups(c.Guard, cfg.Resolver, cfg.DNSCache, grace, now)
	c.resolverCheck = NewDependency(NameServers, c.dns.check)
	c.pool = newPool(limits{
		total:       cfg.MaxConns,
		perHost:     or(cfg.MaxConnsPerHost, 256),
		idlePerHost: or(cfg.MaxIdlePerHost, 32),
		idle:        or(cfg.MaxIdle, 512),
		idleFor:     or(cfg.IdleTimeout, time.Minute),
		age:         or(cfg.MaxConnAge, 10*time.Minute),
	}, now)
	c.dial.pool = c.pool
	return c, nil
}

// Close closes idle connections and ends look-ups. Attempts in flight end by
// their own context or deadline.
func (c *Client) Close() {
	c.pool.close()
	c.dns.close()
}

// ReservedHeader reports whether a header field is the client's own business:
// framing, the connection and the host. Refuse it in settings; it's never
// sent.
func ReservedHeader(name string) bool {
	for _, r := range reserved {
		if len(r) == len(name) && strings.EqualFold(r, name) {
			return true
		}
	}
	return false
}

var reserved = []string{
	"Host", "Content-Length", "Transfer-Encoding", "Connection", "Keep-Alive", "Expect",
	"TE", "Trailer", "Upgrade", "Proxy-Connection", "Proxy-Authorization",
}

// ValidHeader reports whether a field can be put on the wire.
func ValidHeader(name, value string) bool {
	return httpguts.ValidHeaderFieldName(name) && httpguts.ValidHeaderFieldValue(value)
}

// attempt is one call of Do.
type attempt struct {
	req      *Request
	res      Result
	start    time.Time
	deadline time.Time
	phase    string // what it was doing, for error texts
	now      func() time.Time

	answer     *answer         // nil until the host is resolved
	avoid      *originFailures // nil unless one of the host's addresses has failed
	offerHTTP2 bool
	checkOnly  bool // see CheckConnections; it shares no connection or TLS session with requests
	// These describe the latest send.
	peer   netip.Addr // invalid if there was no connection
	noALPN bool       // the TLS handshake selected no protocol
	silent bool       // no byte of a response arrived
}

// lap returns the time since *at and moves *at to now.
func (a *attempt) lap(at *time.Time) time.Duration {
	t := a.now()
	d := t.Sub(*at)
	*at = t
	return d
}

// Do performs one attempt. It never fails otherwise than by its result.
func (c *Client) Do(ctx context.Context, r *Request) Result {
	a := attempt{req: r, start: c.now(), now: c.now}
	a.deadline = a.start.Add(or(r.Timeout, 15*time.Second))
	if d, ok := ctx.Deadline(); ok && d.Before(a.deadline) {
		a.deadline = d
	}
	c.do(ctx, &a)
	a.res.Phases.Total = c.now().Sub(a.start)
	return a.res
}

func (c *Client) do(ctx context.Context, a *attempt) {
	if err := ctx.Err(); err != nil {
		c.fail(ctx, a, err)
		return
	}
	for i := range a.req.Header {
		if f := &a.req.Header[i]; !ValidHeader(f.Name, f.Value) {
			a.res.Code, a.res.Err = surehook.Connect, "not sent: a header field is invalid"
			return
		}
	}
	at := a.start
	a.phase = "resolving"
	ans, err := c.resolve(ctx, a.req.Target, a.start, a.until(a.start))
	a.res.Phases.Resolve = a.lap(&at)
	if err != nil && !c.leaveToProxy(ctx, a, err) {
		c.fail(ctx, a, err)
		return
	}
	a.answer = ans
	hasChoice := c.proxy == nil && len(ans.addrs) > 1
	if hasChoice {
		a.avoid = c.failed.of(a.req.Target.key, a.start)
	}
	if err := c.negotiate(ctx, a, ans); err != nil {
		c.fail(ctx, a, err)
	}
	if hasChoice {
		c.failed.learn(a, ans)
	}
}

// poolKey keeps an origin's HTTP/2 fallback apart from its HTTP/1.1 connections, and
// different TLS credentials apart from each other. It is also the TLS session key.
func (a *attempt) poolKey() string {
	key := a.req.Target.key
	if a.req.TLS != nil {
		key += a.req.TLS.key
	}
	if a.offerHTTP2 {
		key += " h2"
	}
	if a.checkOnly {
		key += " check"
	}
	return key
}

// until bounds one step by the connect timeout.
func (a *attempt) until(from time.Time) time.Time {
	d := from.Add(a.req.ConnectTimeout)
	if a.req.ConnectTimeout == 0 || a.deadline.Before(d) {
		return a.deadline
	}
	return d
}

// connection returns a connection that is ready for the request.
func (c *Client) connection(ctx context.Context, a *attempt, r *connRequest) (*conn, error) {
	for {
		a.phase = "waiting for a connection"
		cn, h, err := c.pool.get(ctx, r)
		if err != nil {
			return nil, err
		}
		if cn == nil {
			if cn, err = c.open(ctx, a, h, r.ans); err != nil {
				c.pool.failed(h)
			}
			return cn, err
		}
		if cn.usable(a.deadline) {
			a.res.Reused = true
			return cn, nil
		}
		c.pool.put(cn, false)
	}
}

// open dials, and shakes hands.
func (c *Client) open(ctx context.Context, a *attempt, h *hostPool, ans *answer) (*conn, error) {
	h.opening.Add(1)
	defer h.opening.Add(-1)
	h.awaitTurn()
	t, at := a.req.Target, c.now()
	a.phase = "connecting"
	dialing, cancel := context.WithDeadline(ctx, a.until(at))
	defer cancel()
	var d dialed
	if c.proxy != nil {
		d = c.proxy.dial(dialing)
	} else {
		d = c.dial.any(dialing, a.avoid.dialOrder(ans, c.pool.firstOf(h)), t.port, t.lifted)
	}
	a.res.Phases.Connect = a.lap(&at)
	if d.err != nil {
		return nil, d.err
	}
	a.peer = d.at.Addr()
	d.nc = socket.Wrap(d.nc)
	_ = d.nc.SetDeadline(a.deadline)
	stop := context.AfterFunc(ctx, func() { _ = d.nc.SetDeadline(longAgo) })
	cn := &conn{socket: pausableConn{Conn: d.nc}, tcp: d.nc, remote: d.at, host: h, born: at, proxied: c.proxy != nil}
	cn.nc = &cn.socket
	cn.abort = func() { _ = cn.tcp.SetDeadline(longAgo) }
	c.pool.established(cn)
	err := c.secure(ctx, a, cn, &at)
	if !stop() && err == nil {
		err = context.Cause(ctx)
	}
	if err == nil && !a.checkOnly {
		err = c.speak(ctx, cn)
	}
	if err != nil {
		c.pool.abandon(cn)
		return nil, err
	}
	c.pool.opened(cn)
	return cn, nil
}

// secure goes through the proxy and TLS, as far as they apply. The proxy is a part of
// connecting; only a handshake with the receiver counts as TLS.
func (c *Client) secure(ctx context.Context, a *attempt, cn *conn, at *time.Time) error {
	t := a.req.Target
	if c.proxy != nil {
		a.phase = "waiting for the proxy"
		nc, err := c.proxy.connect(ctx, cn.nc, t)
		a.res.Phases.Connect += a.lap(at)
		if err != nil {
			return err
		}
		cn.nc = nc
	}
	if t.scheme != "https" {
		return nil
	}
	a.phase = "in the TLS handshake"
	cfg := c.tls.Load().Clone()
	if a.req.TLS != nil {
		a.req.TLS.apply(cfg)
	}
	cfg.ServerName = t.host
	cfg.ClientSessionCache = originSessions{cfg.ClientSessionCache, a.poolKey()}
	cfg.SessionTicketsDisabled = a.checkOnly // a resumed session shows no certificate
	if a.offerHTTP2 {
		cfg.NextProtos = []string{alpnHTTP2, alpnHTTP1}
	}
	tc, err := cn.host.handshake(ctx, cn.nc, cfg)
	a.res.Phases.TLS = a.lap(at)
	if err != nil {
		return &handshakeError{err}
	}
	cn.nc = tc
	return nil
}

// speak settles the protocol of a new connection.
func (c *Client) speak(ctx context.Context, cn *conn) error {
	if tc, ok := cn.nc.(*tls.Conn); ok {
		state := tc.ConnectionState()
		if state.NegotiatedProtocol == alpnHTTP2 {
			return c.startHTTP2(ctx, cn)
		}
		cn.noALPN = state.NegotiatedProtocol == ""
		if state.Version < tls.VersionTLS13 {
			cn.tls12, cn.handshakeID = tc, bytes.Clone(state.TLSUnique)
		}
	}
	if sc, ok := cn.tcp.(syscall.Conn); ok {
		raw, err := sc.SyscallConn()
		if err != nil {
			return err
		}
		cn.raw = raw
	}
	cn.newH1()
	return nil
}
