package egress

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	maxDials = 4                      // addresses tried in one attempt
	stagger  = 250 * time.Millisecond // before the next address is tried beside a slow one
)

// dialer opens guarded TCP connections.
type dialer struct {
	guard *Guard
	pool  *pool // counts the extra sockets of parallel dials
	// route is nil but in tests: where the kernel is sent once an address
	// has been judged.
	route func(netip.AddrPort) netip.AddrPort
	via   func(context.Context, netip.AddrPort) (net.Conn, error) // Config.Dial, or a SOCKS5 proxy

	proxyNames Resolver // see dialProxy
}

// one dials exactly ap. The control hook sees what the kernel is about to
// connect to: it must be that address, and must pass the same judgement.
func (d *dialer) one(ctx context.Context, ap netip.AddrPort, lifted bool) (net.Conn, error) {
	if d.via != nil {
		if reason := d.guard.judge(ap.Addr(), lifted); reason != "" {
			return nil, &BlockedError{Addr: ap.Addr(), Reason: reason}
		}
		return d.via(ctx, ap)
	}
	want := ap
	if d.route != nil {
		want = d.route(ap)
	}
	nd := net.Dialer{ControlContext: func(_ context.Context, network, address string, _ syscall.RawConn) error {
		got, err := netip.ParseAddrPort(address)
		if err != nil || got != want || (network != "tcp4" && network != "tcp6") {
			return &BlockedError{Addr: got.Addr(), Reason: "not the address that the SSRF guard approved"}
		}
		judged := got.Addr()
		if d.route != nil {
			judged = ap.Addr()
		}
		if reason := d.guard.judge(judged, lifted); reason != "" {
			return &BlockedError{Addr: judged, Reason: reason}
		}
		return nil
	}}
	return nd.DialContext(ctx, "tcp", want.String())
}

type dialed struct {
	nc  net.Conn
	at  netip.AddrPort
	err error
}

// any tries the addresses in order, the next one beside a slow one, and keeps
// the first connection.
func (d *dialer) any(ctx context.Context, addrs []netip.Addr, port uint16, lifted bool) dialed {
	order := make([]netip.AddrPort, 0, maxDials)
	for _, a := range addrs {
		order = append(order, netip.AddrPortFrom(a, port))
	}
	if len(order) == 1 {
		nc, err := d.one(ctx, order[0], lifted)
		return dialed{nc, order[0], err}
	}
	return d.race(ctx, order, func(ctx context.Context, ap netip.AddrPort) (net.Conn, error) { return d.one(ctx, ap, lifted) })
}

func (d *dialer) race(ctx context.Context, order []netip.AddrPort, dial func(context.Context, netip.AddrPort) (net.Conn, error)) dialed {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	results := make(chan dialed, len(order))
	next, running := 0, 0
	start := func() {
		ap := order[next]
		next++
		running++
		go func() {
			nc, err := dial(ctx, ap)
			results <- dialed{nc, ap, err}
		}()
	}
	start()
	timer := time.NewTimer(stagger)
	defer timer.Stop()
	var first dialed
	for running > 0 {
		select {
		case <-timer.C:
			if next < len(order) && d.pool.borrowSocket() {
				defer d.pool.returnSocket()
				start()
			}
			timer.Reset(stagger)
		case r := <-results:
			running--
			if r.err == nil {
				cancel()
				for ; running > 0; running-- {
					if late := <-results; late.err == nil {
						_ = late.nc.Close()
					}
				}
				return r
			}
			if first.err == nil {
				first = r
			}
			if next < len(order) {
				start()
				timer.Reset(stagger)
			}
		}
	}
	return first
}

// proxyDialer reaches targets through an HTTP proxy, by CONNECT.
type proxyDialer struct {
	addr   string
	open   dialFunc
	useTLS func() *tls.Config
	auth   string
	log    *slog.Logger
	logins loginHistory
}

const maxProxyReason = 300 // bytes

func newProxyDialer(settings *Config, roots *atomic.Pointer[tls.Config], open dialFunc) (*proxyDialer, error) {
	u := settings.Proxy
	certificate := settings.ProxyCertificate
	p := &proxyDialer{open: open, log: or(settings.Log, slog.New(slog.DiscardHandler))}
	port := u.Port()
	switch u.Scheme {
	case "http":
		if port == "" {
			port = "80"
		}
	case "https":
		if port == "" {
			port = "443"
		}
		p.useTLS = func() *tls.Config {
			cfg := roots.Load().Clone()
			cfg.ServerName, cfg.NextProtos, cfg.Certificates = u.Hostname(), nil, nil
			if certificate != nil {
				cfg.GetClientCertificate = certificate
				cfg.ClientSessionCache = nil // a resumed session would keep the previous certificate after a renewal
			}
			return cfg
		}
	default:
		return nil, errors.New("egress: the proxy's scheme must be http, https or socks5")
	}
	if u.Hostname() == "" {
		return nil, errors.New("egress: the proxy has no host")
	}
	p.addr = net.JoinHostPort(u.Hostname(), port)
	if u.User != nil {
		pass, _ := u.User.Password()
		p.auth = "Basic " + base64.StdEncoding.EncodeToString([]byte(u.User.Username()+":"+pass))
	}
	return p, nil
}

// dial connects to the proxy itself. Its address is the operator's choice and
// isn't judged.
func (p *proxyDialer) dial(ctx context.Context) dialed {
	nc, err := p.open(ctx, p.addr)
	if err != nil {
		return dialed{err: &phaseError{"proxy", err}}
	}
	at, _ := netip.ParseAddrPort(nc.RemoteAddr().String())
	return dialed{nc: nc, at: at}
}

// connect asks for the tunnel. The host goes by name: the proxy decides by
// name, and resolves again for itself.
func (p *proxyDialer) connect(ctx context.Context, nc net.Conn, t *Target) (net.Conn, error) {
	if p.useTLS != nil {
		tc := tls.Client(nc, p.useTLS())
		if err := tc.HandshakeContext(ctx); err != nil {
			return nil, p.failure("proxy TLS", err)
		}
		nc = tc
	}
	to := net.JoinHostPort(t.host, strconv.Itoa(t.Port()))
	// TLS 1.3 refuses a client certificate after the handshake. That can fail the
	// write, but only the read returns the reason.
	_, writeErr := nc.Write([]byte(p.connectRequest(to)))
	lim := &limitReader{r: nc, n: 32 << 10}
	br := bufio.NewReader(lim)
	resp, err := http.ReadResponse(br, &http.Request{Method: http.MethodConnect}) //nolint:bodyclose // closing would read on; the body is the tunnel
	if err := cmp.Or(err, writeErr); err != nil {
		return nil, &tunnelError{p.failure("proxy", err)}
	}
	if resp.StatusCode != http.StatusOK {
		p.warn("the egress proxy refused a tunnel", cmp.Or(resp.Header.Get("X-Smokescreen-Error"), resp.Header.Get("X-Squid-Error")),
			"target", to, "status", resp.StatusCode)
		refusal := &proxyRefusal{phaseError{text: fmt.Sprintf("the proxy refused the tunnel with %d", resp.StatusCode)}}
		if demandsLogin(resp) {
			p.logins.noteDemand(to)
			return nil, &tunnelError{refusal}
		}
		return nil, refusal
	}
	p.logins.noteAccepted(to)
	if br.Buffered() > 0 {
		return nil, &phaseError{"the proxy sent data before the tunnel was used", nil}
	}
	return nc, nil
}

func (p *proxyDialer) connectRequest(to string) string {
	head := "CONNECT " + to + " HTTP/1.1\r\nHost: " + to + "\r\n"
	if p.auth != "" {
		head += "Proxy-Authorization: " + p.auth + "\r\n"
	}
	return head + "\r\n"
}

// failure wraps an error of the connection to the proxy. A TLS error is only logged,
// because the outcome would attribute it to the receiver.
func (p *proxyDialer) failure(phase string, err error) error {
	if !isTLSError(err) {
		return &phaseError{phase, err}
	}
	p.warn("TLS with the egress proxy failed", err.Error())
	return &phaseError{text: "TLS with the proxy failed"}
}

// warn logs a reason for the operator. It must stay out of the Result, which tenants
// see, because it can describe the operator's network and rules.
func (p *proxyDialer) warn(message, reason string, args ...any) {
	p.log.Warn(message, append(args, "reason", printable(reason, maxProxyReason))...)
}

// proxyRefusal is a proxy's response that it will not or cannot connect to a target.
type proxyRefusal struct{ phaseError }

func (e *proxyRefusal) Unwrap() error { return &e.phaseError }

// phaseError is a failure with words of our own; err only classifies it.
type phaseError struct {
	text string
	err  error
}

func (e *phaseError) Error() string {
	if e.err == nil {
		return e.text
	}
	return e.text + ": " + reasonOf(e.err)
}

func (e *phaseError) Unwrap() error { return e.err }
