package egress

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	nextServerAfter = 400 * time.Millisecond  // before the next name server is asked beside a silent one
	askAgainAfter   = 1500 * time.Millisecond // before silent name servers are asked again
	failureGrace    = 3 * time.Second         // how long silent servers may still override another's SERVFAIL, REFUSED or "no such host"
	serverListTTL   = 5 * time.Second         // package net checks resolv.conf this often
)

var errNotDialed = errors.New("this query is not sent")

// nameServers is the system's resolver in pure Go, because the C library reads 127.1 and
// 0x7f000001 as addresses. Package net would wait 5 s for each silent server, which is all the
// time that an attempt has, so this type asks the servers itself and overlaps the queries.
//
// It always starts with the first server. Remembering the fastest would let a tenant's zone
// decide which server answers for everybody.
type nameServers struct {
	list     func() []string
	next     time.Duration // see nextServerAfter
	askAgain time.Duration // see askAgainAfter
	grace    time.Duration // see failureGrace

	anyDenial bool // accept "no such host" from any server at once
}

func systemResolver() *nameServers {
	return &nameServers{list: new(serverList).get, next: nextServerAfter, askAgain: askAgainAfter, grace: failureGrace}
}

// acceptingAnyDenial returns a resolver for callers that only ask whether some server works.
func (n *nameServers) acceptingAnyDenial() *nameServers {
	copied := *n
	copied.anyDenial = true
	return &copied
}

// LookupNetIP returns the first conclusive response of any server. If that server does not know
// the host, the servers before it may still override it: a public fallback denies internal names.
func (n *nameServers) LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error) {
	if label := strings.TrimSuffix(host, "."); !strings.Contains(label, ".") {
		// Package net finds a single label in the hosts file only without the trailing dot.
		addrs, err := offlineResolver(func(string) {}).LookupNetIP(ctx, network, label)
		if err == nil || otherFamily(err) {
			return addrs, err
		}
	}
	servers := n.list()
	if len(servers) == 0 { // the system is configured to use only its hosts file
		return offlineResolver(func(string) {}).LookupNetIP(ctx, network, host)
	}
	return n.race(ctx, servers, network, host)
}

type serverResponse struct {
	server string
	half
	denied bool // a fallback server has no address of either family for the host
}

// queries are the running queries of one lookup.
type queries struct {
	network, host string
	responses     chan serverResponse
	cancelRepeat  map[string]context.CancelFunc // has each server that was asked
}

// ask sends a query. A server's first query stays open for a slow response, and each
// repeat replaces the previous one, so that a silent server costs two sockets.
// fallback means that an earlier server may still override this server's "no such host".
func (q *queries) ask(ctx context.Context, server string, fallback bool) {
	cancel := func() {}
	if previous := q.cancelRepeat[server]; previous != nil {
		previous()
		ctx, cancel = context.WithCancel(ctx)
	}
	q.cancelRepeat[server] = cancel
	go func() {
		r := serverResponse{server: server}
		r.addrs, r.err = serverResolver(server).LookupNetIP(ctx, q.network, q.host)
		if fallback && notFound(r.err) {
			r.denied = !q.hasOtherFamily(ctx, server)
		}
		if ctx.Err() != nil {
			return
		}
		select {
		case q.responses <- r:
		case <-ctx.Done():
		}
	}()
}

// hasOtherFamily reports whether a server knows the host after all. Package net reports an
// unknown host and a missing family alike, and a host without IPv6 must not wait for a dead server.
func (q *queries) hasOtherFamily(ctx context.Context, server string) bool {
	other, ok := map[string]string{"ip4": "ip6", "ip6": "ip4"}[q.network]
	if !ok {
		return false
	}
	_, err := serverResolver(server).LookupNetIP(ctx, other, q.host)
	return err == nil
}

func (n *nameServers) race(ctx context.Context, servers []string, network, host string) ([]netip.Addr, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	q := queries{network: network, host: host, responses: make(chan serverResponse), cancelRepeat: map[string]context.CancelFunc{}}
	turns := serverTurns{remaining: servers}
	timer := time.NewTimer(0)
	defer timer.Stop()
	var refusal error // the first SERVFAIL or REFUSED
	var denial error  // a fallback server's "no such host"
	var graceEnded <-chan time.Time
	for {
		select {
		case <-ctx.Done():
			return nil, cmp.Or(refusal, ctx.Err()) // a denial is not final yet
		case <-graceEnded:
			return nil, cmp.Or(denial, refusal)
		case <-timer.C:
			server := turns.take()
			q.ask(ctx, server, !n.anyDenial && server != turns.remaining[0])
			timer.Reset(n.delay(&turns))
		case r := <-q.responses:
			switch {
			case r.denied:
				denial = r.err
				turns.removeFrom(r.server)
			case conclusive(r.err):
				return r.addrs, r.err
			case timedOut(r.err):
				continue // the timer asks that server again
			case serverFailed(r.err):
				refusal = cmp.Or(refusal, r.err)
			}
			turns.remove(r.server)
			if len(turns.remaining) == 0 {
				return nil, cmp.Or(denial, refusal, r.err)
			}
			if graceEnded == nil && cmp.Or(denial, refusal) != nil {
				graceEnded = time.After(n.grace)
			}
			if !turns.roundEnded() {
				timer.Reset(0)
			}
		}
	}
}

func (n *nameServers) delay(turns *serverTurns) time.Duration {
	if turns.roundEnded() {
		return n.askAgain
	}
	return n.next
}

// serverTurns goes round the servers that have not failed a lookup.
type serverTurns struct {
	remaining []string
	asked     int // of remaining, in this round
}

func (t *serverTurns) roundEnded() bool { return t.asked >= len(t.remaining) }

func (t *serverTurns) take() string {
	if t.roundEnded() {
		t.asked = 0
	}
	t.asked++
	return t.remaining[t.asked-1]
}

func (t *serverTurns) remove(server string) {
	i := slices.Index(t.remaining, server)
	if i < 0 {
		return
	}
	t.remaining = slices.Concat(t.remaining[:i], t.remaining[i+1:]) // other lookups share the list
	if i < t.asked {
		t.asked--
	}
}

// removeFrom removes a server and all later ones.
func (t *serverTurns) removeFrom(server string) {
	if i := slices.Index(t.remaining, server); i >= 0 {
		t.remaining = t.remaining[:i]
	}
}

// conclusive reports whether a lookup has found addresses, or that there are none.
func conclusive(err error) bool { return err == nil || notFound(err) || otherFamily(err) }

func notFound(err error) bool {
	d, ok := errors.AsType[*net.DNSError](err)
	return ok && d.IsNotFound
}

// otherFamily reports whether a name has addresses, but none of the requested family.
func otherFamily(err error) bool {
	var unsuitable *net.AddrError
	return errors.As(err, &unsuitable)
}

// serverFailed reports whether a server responded with an error code. Package net has no value for that.
func serverFailed(err error) bool {
	d, ok := errors.AsType[*net.DNSError](err)
	return ok && d.Err == "server misbehaving"
}

// serverResolver returns a resolver that sends all its queries to one server.
func serverResolver(server string) *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		nc, err := (&net.Dialer{}).DialContext(ctx, network, server)
		if err == nil {
			// Package net keeps waiting for a silent server after its caller has left.
			context.AfterFunc(ctx, func() { _ = nc.Close() })
		}
		return nc, err
	}}
}

// offlineResolver returns a resolver that reads the hosts file, but sends no query. It
// passes the servers that it would have asked to a function.
func offlineResolver(skipped func(server string)) *net.Resolver {
	return &net.Resolver{PreferGo: true, Dial: func(_ context.Context, _, server string) (net.Conn, error) {
		skipped(server)
		return nil, errNotDialed
	}}
}

// serverList has the addresses of the system's name servers. Package net does not export
// them, but reveals them to a dialer on every platform.
type serverList struct {
	mu      sync.Mutex
	servers []string
	until   time.Time
}

func (l *serverList) get() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if time.Now().Before(l.until) {
		return l.servers
	}
	var servers []string
	resolver := offlineResolver(func(server string) {
		if !slices.Contains(servers, server) {
			servers = append(servers, server)
		}
	})
	_, _ = resolver.LookupNetIP(context.Background(), "ip4", checkDomain) // it fails, because nothing is sent
	l.servers = servers
	l.until = time.Now().Add(serverListTTL)
	return servers
}
