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
	Kind DependencyKind
	*Monitor

	// affected confirms that an outage concerns one request. It is nil if the request's error shows that.
	affected func(context.Context) bool
}

// Monitor checks a dependency on behalf of all requests.
type Monitor struct {
	probe func(context.Context) error

	turn     chan struct{} // a lock that a context can abandon; it guards the fields below
	started  time.Time     // of the latest check
	result   error
	failure  error // of the latest check that failed
	failedAt time.Time
}

// NewDependency returns a dependency that works whenever probe returns nil.
func NewDependency(kind DependencyKind, probe func(context.Context) error) *Dependency {
	return &Dependency{Kind: kind, Monitor: &Monitor{probe: probe, turn: make(chan struct{}, 1)}}
}

// Blame returns the outage that explains a request that has just failed, or nil if the
// failure is the receiver's. The error is only for the operator. It is nil if ctx has ended.
func (d *Dependency) Blame(ctx context.Context) error {
	outage := d.check(ctx, outageMemory)
	if outage == nil || d.affected == nil {
		return outage
	}
	if d.affected(ctx) {
		return outage
	}
	return nil
}

// Check returns why the dependency does not work now. It returns nil if ctx has ended.
func (m *Monitor) Check(ctx context.Context) error { return m.check(ctx, 0) }

// check shares one probe among concurrent callers. A success counts only for callers that
// came before the probe began, because the outage may be newer.
func (m *Monitor) check(ctx context.Context, memory time.Duration) error {
	asked := time.Now()
	select {
	case m.turn <- struct{}{}:
		defer func() { <-m.turn }()
	case <-ctx.Done():
		return nil
	}
	if m.failure != nil && asked.Sub(m.failedAt) < memory {
		return m.failure
	}
	if m.started.After(asked) {
		return m.result
	}
	select {
	case <-time.After(checkGap - time.Since(m.started)):
	case <-ctx.Done():
	}
	started := time.Now()
	probing, stop := context.WithTimeout(ctx, checkTimeout)
	defer stop()
	err := m.probe(probing)
	select {
	case <-ctx.Done():
		return nil // an interrupted probe is no evidence
	default:
	}
	m.started = started
	m.result = err
	if err != nil {
		m.failure = err
		m.failedAt = time.Now()
	}
	return err
}

// suspect returns the dependency that could have caused a failure without a response.
func (c *Client) suspect(a *attempt, err error) *Dependency {
	res := &a.res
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
	case c.proxyCheck != nil:
		return c.proxyCheck
	case res.Code == surehook.TLS: // the receiver was reached
		return nil
	}
	return c.suspectNetwork(a.req.Target.host, a.answer)
}

// suspectNetwork returns the suspect of a failed connection. A node that loses its network still
// has the addresses of its active hosts, so their requests fail only after the lookup.
//
// A failed check is not enough here. Some resolvers always fail it, and any receiver that is down
// would then raise the operator's alarm. The host's own lookup must fail too.
func (c *Client) suspectNetwork(host string, ans *answer) *Dependency {
	if ans == nil || ans.resolved.IsZero() { // an IP address or localhost needs no resolver
		return nil
	}
	if ans.fallback {
		return c.resolverCheck
	}
	suspect := *c.resolverCheck
	suspect.affected = func(ctx context.Context) bool { return c.dns.failsNow(ctx, host) }
	return &suspect
}

// check asks for a name that no cache can have. "No such host" shows that the resolver works.
func (l *lookups) check(ctx context.Context) error {
	via := l.via
	if system, ok := via.(*nameServers); ok {
		via = system.acceptingAnyDenial()
	}
	_, err := via.LookupNetIP(ctx, "ip4", rand.Text()+"."+checkDomain)
	if timedOut(err) {
		return errors.New("no name server responds")
	}
	// A program's own resolver may use any other error for a name that it does not know.
	if d, ok := errors.AsType[*net.DNSError](err); ok && !d.IsNotFound {
		return errors.New("no name server can answer a query for the root zone: " + d.Err)
	}
	return nil
}
