package egress

import (
	"context"
	"net"
	"net/netip"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/surehook/surehook"
)

const hooksHost = "hooks.example.com"

// silentServer returns the address of a name server that never responds.
func silentServer(t *testing.T) string {
	t.Helper()
	pc, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = pc.Close() })
	return pc.LocalAddr().String()
}

// replying returns a name server with fixed replies for hooksHost.
func replying(t *testing.T, a, aaaa reply) *nameServer {
	t.Helper()
	s := newNameServer(t)
	s.on(hooksHost, dns.TypeA, func(int) reply { return a })
	s.on(hooksHost, dns.TypeAAAA, func(int) reply { return aaaa })
	return s
}

func address(addr string) reply { return reply{rrs: []string{hooksHost + ". 0 IN A " + addr}} }

var (
	servfail = reply{rcode: dns.RcodeServerFailure}
	refused  = reply{rcode: dns.RcodeRefused}
	nxdomain = reply{rcode: dns.RcodeNameError}
	noReply  = reply{mute: true}
)

// resolved returns a client that reaches a working receiver at pub4.
func resolved(t *testing.T, cfg Config) *Client {
	t.Helper()
	cfg.AllowHTTP = true
	c, _ := routed(t, cfg, map[string]netip.AddrPort{pub4: newReceiver(t, nil, answering(noContent)).addr()})
	return c
}

const plainHooks = "http://" + hooksHost + "/"

func TestOneWorkingNameServerIsEnough(t *testing.T) {
	good := replying(t, address(pub4), reply{}).addr
	silent := silentServer(t)
	failing := replying(t, servfail, servfail).addr
	refusing := replying(t, refused, refused).addr
	for name, servers := range map[string][]string{
		"the first is silent":        {silent, good},
		"two are silent":             {silent, silentServer(t), good},
		"the second is silent":       {refusing, silent, good},
		"SERVFAIL and REFUSED":       {failing, refusing, good},
		"a closed port":              {closedPort(t).String(), good},
		"the first ignores AAAA":     {replying(t, address(pub4), noReply).addr, good},
		"AAAA fails, one is silent":  {silent, replying(t, address(pub4), servfail).addr},
		"the first of three answers": {good, silent, failing},
	} {
		t.Run(name, func(t *testing.T) {
			resolver := asking(time.Millisecond, servers...)
			if name == "AAAA fails, one is silent" {
				resolver.grace = time.Millisecond
			}
			want(t, post(t, resolved(t, Config{Resolver: resolver}), plainHooks, "{}"), "", "")
		})
	}
}

func TestALostQueryIsRepeated(t *testing.T) {
	s := newNameServer(t)
	s.on(hooksHost, dns.TypeA, func(n int) reply {
		if n <= 2 { // package net sends two itself
			return noReply
		}
		return address(pub4)
	})
	resolver := asking(patience, s.addr)
	resolver.askAgain = 50 * time.Millisecond
	want(t, post(t, resolved(t, Config{Resolver: resolver}), plainHooks, "{}"), "", "")
}

func TestALaterNameServerIsGuardedToo(t *testing.T) {
	resolver := asking(time.Millisecond, silentServer(t), replying(t, address("10.0.0.5"), reply{}).addr)
	want(t, post(t, resolved(t, Config{Resolver: resolver}), plainHooks, "{}"), surehook.SSRFBlocked, "10.0.0.5")
}

func TestTheProxyIsFoundDespiteASilentNameServer(t *testing.T) {
	px := tunnel(t, nil, newReceiver(t, nil, answering(noContent)).addr(), established)
	names := newNameServer(t)
	names.a("proxy.example.com", "127.0.0.1")
	c := through(t, Config{AllowHTTP: true, Resolver: resolving(hooksHost, pub4)}, "http://proxy.example.com:"+strconv.Itoa(int(px.addr().Port())))
	c.dial.proxyNames = asking(time.Millisecond, silentServer(t), names.addr)
	want(t, post(t, c, plainHooks, "{}"), "", "")
}

func TestTheSystemsNameServersAreListed(t *testing.T) {
	servers := new(serverList).get() // sends no query
	if len(servers) == 0 {
		t.Fatal("found no name server; package net always has one")
	}
	for _, server := range servers {
		if _, err := netip.ParseAddrPort(server); err != nil {
			t.Errorf("%q is not a server's address", server)
		}
	}
}

func TestASingleLabelIsFoundInTheHostsFile(t *testing.T) {
	addrs, err := asking(patience, newNameServer(t).addr).LookupNetIP(t.Context(), "ip4", "localhost.")
	if err != nil || !addrs[0].IsLoopback() {
		t.Errorf("got %v and %v, want the hosts file's loopback address", addrs, err)
	}
}

func TestAShortNameIsNotCompleted(t *testing.T) {
	s := newNameServer(t)
	c := newClient(t, Config{AllowNetworks: loopback, Resolver: s.resolver()})
	want(t, post(t, c, "http://surehook-orders/", "{}"), surehook.DNS, "full name")
	if questions := s.questions(); len(questions) != 2 || s.queries("surehook-orders", dns.TypeA) != 1 {
		t.Errorf("asked %q, want only the name itself", questions)
	}
}

func TestWithoutAConnectTimeoutAStepHasTheWholeAttempt(t *testing.T) {
	now := time.Now()
	a := attempt{req: &Request{}, deadline: now.Add(30 * time.Second)}
	if got := a.until(now).Sub(now); got != 30*time.Second {
		t.Errorf("a step may take %s, want 30s", got)
	}
}

// scripted is a resolver whose results a test replaces.
type scripted struct{ results atomic.Pointer[[2]half] }

func (s *scripted) set(a, aaaa half) { s.results.Store(&[2]half{a, aaaa}) }

func (s *scripted) LookupNetIP(_ context.Context, network, _ string) ([]netip.Addr, error) {
	result := s.results.Load()[0]
	if network == "ip6" {
		result = s.results.Load()[1]
	}
	return result.addrs, result.err
}

func TestTheLastApprovedAddressesReplaceAFailingLookup(t *testing.T) {
	found := func(addr string) half { return half{addrs: []netip.Addr{netip.MustParseAddr(addr)}} }
	none := half{err: &net.DNSError{IsNotFound: true}}
	timeout := half{err: &net.DNSError{IsTimeout: true}}
	failure := half{err: &net.DNSError{IsTemporary: true}}
	type step struct {
		after   time.Duration
		a, aaaa half
		code    surehook.Code
	}
	const soon = time.Minute
	for name, steps := range map[string][]step{
		"a timeout":         {{soon, timeout, timeout, ""}, {soon, timeout, timeout, ""}, {keepAddresses - 2*soon, timeout, timeout, surehook.DNS}},
		"SERVFAIL":          {{soon, failure, none, ""}, {keepAddresses, failure, none, surehook.DNS}},
		"AAAA is silent":    {{soon, found(pub4), timeout, ""}},
		"A has changed":     {{soon, found("10.0.0.5"), timeout, surehook.SSRFBlocked}},
		"the host is gone":  {{soon, none, none, surehook.DNS}, {soon, timeout, timeout, surehook.DNS}},
		"it became private": {{soon, found("10.0.0.5"), none, surehook.SSRFBlocked}, {soon, timeout, timeout, surehook.DNS}},
	} {
		t.Run(name, func(t *testing.T) {
			var names scripted
			var k clock
			c := resolved(t, Config{Resolver: &names, DNSCache: DefaultDNSCache})
			c.now = k.now
			names.set(found(pub4), none)
			want(t, post(t, c, plainHooks, "{}"), "", "")
			for i, s := range steps {
				k.advance(s.after)
				names.set(s.a, s.aaaa)
				res := c.Do(t.Context(), &Request{Target: target(t, c, plainHooks), Timeout: patience})
				if res.Code != s.code {
					t.Fatalf("step %d: got %q (%s), want %q", i, res.Code, res.Err, s.code)
				}
			}
		})
	}
}

func TestASilentResolverDoesNotDelayAKnownHost(t *testing.T) {
	s := replying(t, address(pub4), reply{})
	c := resolved(t, Config{Resolver: s.resolver(), DNSCache: DefaultDNSCache})
	var k clock
	c.now = k.now
	c.dns.fallBackAfter = time.Millisecond
	want(t, post(t, c, plainHooks, "{}"), "", "")
	s.on(hooksHost, dns.TypeA, func(int) reply { return noReply })
	for range 3 {
		k.advance(DefaultDNSCache)
		want(t, post(t, c, plainHooks, "{}"), "", "")
	}
}
