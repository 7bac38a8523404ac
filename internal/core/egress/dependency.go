package egress

import (
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"time"

	"github.com/surehook/surehook"
)

const (
	checkTimeout = 2500 * time.Millisecond
	checkGap     = 250 * time.Millisecond // between the starts of two checks, however many requests fail
	// outageMemory is how long a failed check explains failed requests. A lookup that began
	// during an outage can end this long after it.
	outageMemory = lookupLimit

	// checkDomain is a top-level domain that does not exist, so only the root answers for it.
	checkDomain = "surehook-check."
)

// DependencyKind names a part of the operator's network.
type DependencyKind int

// The dependencies of a Client.
const (
	NameServers DependencyKind = iota
	Proxy
)

// Dependency is a part of the operator's network that requests need. A failed request
// proves nothing about it, because a tenant can make its own zone or host fail in the same
// way. Its check therefore involves no name or address that a tenant chooses.
type Dependency struct {
	Kind  DependencyKind
	probe func(context.Context) error

	turn     chan struct{} // a lock that a context can abandon; it guards the fields below
	started  time.Time     // of the latest check
	result   error
	failure  error // of the latest check that failed
	failedAt time.Time
}

// NewDependency returns a dependency that works whenever probe returns nil.
func NewDependency(kind DependencyKind, probe func(context.Context) error) *Dependency {
	return &Dependency{Kind: kind, probe: probe, turn: make(chan struct{}, 1)}
}

// Blame returns the outage that explains a request that has just failed, or nil if the
// failure is the receiver's. The error is only for the operator. It is nil if ctx has ended.
func (d *Dependency) Blame(ctx context.Context) error { return d.check(ctx, outageMemory) }

// Check returns why the dependency does not work now. It returns nil if ctx has ended.
func (d *Dependency) Check(ctx context.Context) error { return d.check(ctx, 0) }

// check shares one probe among concurrent callers. A success counts only for callers that
// came before the probe began, because the outage may be newer.
func (d *Dependency) check(ctx context.Context, memory time.Duration) error {
	asked := time.Now()
	select {
	case d.turn <- struct{}{}:
		defer func() { <-d.turn }()
	case <-ctx.Done():
		return nil
	}
	if d.failure != nil && asked.Sub(d.failedAt) < memory {
		return d.failure
	}
	if d.started.After(asked) {
		return d.result
	}
	select {
	case <-time.After(checkGap - time.Since(d.started)):
	case <-ctx.Done():
	}
	started := time.Now()
	probing, stop := context.WithTimeout(ctx, checkTimeout)
	defer stop()
	err := d.probe(probing)
	select {
	case <-ctx.Done():
		return nil // an interrupted probe is no evidence
	default:
	}
	d.started = started
	d.result = err
	if err != nil {
		d.failure = err
		d.failedAt = time.Now()
	}
	return err
}

// suspect returns the dependency that could have caused a failure without a response.
func (c *Client) suspect(res *Result, err error) *Dependency {
	var refusal *proxyRefusal
	var dns *dnsError
	switch {
	case res.Cancelled, res.Status != 0, res.Code == surehook.SSRFBlocked:
		return nil
	case lookupFailed(err):
		return c.resolverCheck
	case errors.As(err, &dns), errors.As(err, &refusal):
		return nil
	}
	return c.proxyCheck
}

// check asks for a name that no cache can have. "No such host" shows that the resolver works.
func (l *lookups) check(ctx context.Context) error {
	_, err := l.via.LookupNetIP(ctx, "ip4", rand.Text()+"."+checkDomain)
	if timedOut(err) {
		return errors.New("no name server responds")
	}
	// A program's own resolver may use any other error for a name that it does not know.
	if d, ok := errors.AsType[*net.DNSError](err); ok && !d.IsNotFound {
		return errors.New("no name server can answer a query for the root zone: " + d.Err)
	}
	return nil
}

func (p *proxyDialer) check(ctx context.Context) error {
	var secure *tls.Config
	if p.useTLS != nil {
		secure = p.useTLS()
	}
	return greet(ctx, p.open, p.addr, secure, "OPTIONS * HTTP/1.1\r\nHost: "+p.addr+"\r\nConnection: close\r\n\r\n")
}

func socksCheck(u *url.URL, open dialFunc) func(context.Context) error {
	const greeting = "\x05\x02\x00\x02" // version 5, with or without a password
	return func(ctx context.Context) error { return greet(ctx, open, socksAddress(u), nil, greeting) }
}

// greet connects to a proxy, and waits for any reaction to a message that names no target.
func greet(ctx context.Context, open dialFunc, address string, secure *tls.Config, message string) error {
	socket, err := open(ctx, address)
	if err != nil {
		return fmt.Errorf("connecting to the egress proxy: %w", err)
	}
	defer func() { _ = socket.Close() }()
	defer context.AfterFunc(ctx, func() { _ = socket.SetDeadline(longAgo) })()
	nc := socket
	if secure != nil {
		tc := tls.Client(socket, secure)
		if err := tc.HandshakeContext(ctx); err != nil {
			return fmt.Errorf("TLS with the egress proxy: %w", err)
		}
		nc = tc
	}
	_, _ = nc.Write([]byte(message)) // only the read has the reason for a failure
	_, err = nc.Read(make([]byte, 1))
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return errors.New("the egress proxy accepts connections, but does not respond")
	}
	if err != nil && isTLSError(err) { // TLS 1.3 refuses a client certificate after the handshake
		return fmt.Errorf("TLS with the egress proxy: %w", err)
	}
	return nil
}
