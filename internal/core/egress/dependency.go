package egress

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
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
	var tunnel *tunnelError
	var dns *dnsError
	switch {
	case res.Cancelled, res.Status != 0, res.Code == surehook.SSRFBlocked:
		return nil
	case lookupFailed(err):
		return c.resolverCheck
	case errors.As(err, &tunnel):
		return c.tunnelCheck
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
