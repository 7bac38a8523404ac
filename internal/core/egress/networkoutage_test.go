package egress

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit"
)

// flakyNames resolves every host to pub4. Lookups of hosts and the resolver check stop responding separately.
type flakyNames struct{ hostsDown, checkDown atomic.Bool }

func (n *flakyNames) LookupNetIP(ctx context.Context, network, host string) ([]netip.Addr, error) {
	isCheck := strings.HasSuffix(host, checkDomain)
	down := &n.hostsDown
	if isCheck {
		down = &n.checkDown
	}
	if down.Load() {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	if isCheck || network == "ip6" {
		return nil, &net.DNSError{IsNotFound: true}
	}
	return []netip.Addr{netip.MustParseAddr(pub4)}, nil
}

// brokenDials are the ways in which a request fails without a response.
var brokenDials = map[string]func(context.Context, netip.AddrPort) (net.Conn, error){
	"unreachable": func(context.Context, netip.AddrPort) (net.Conn, error) { return nil, syscall.ENETUNREACH },
	"refused":     func(context.Context, netip.AddrPort) (net.Conn, error) { return nil, syscall.ECONNREFUSED },
	"a dial timeout": func(ctx context.Context, _ netip.AddrPort) (net.Conn, error) {
		<-ctx.Done()
		return nil, ctx.Err()
	},
	"a silent connection": func(context.Context, netip.AddrPort) (net.Conn, error) {
		near, _ := net.Pipe()
		return near, nil
	},
}

func TestAFailedConnectionIsTheOperatorsOnlyDuringAResolverOutage(t *testing.T) {
	for name, tc := range map[string]struct {
		url                  string
		hostsDown, checkDown bool
		ours                 bool
	}{
		"the network is down":            {plainHooks, true, true, true},
		"only the receiver is down":      {plainHooks, false, false, false},
		"its zone is down too":           {plainHooks, true, false, false},
		"the resolver ignores the check": {plainHooks, false, true, false},
		"an IP address":                  {"http://127.0.0.1:9000/", true, true, false},
		"localhost":                      {"http://localhost:9000/", true, true, false},
	} {
		for failure, dial := range brokenDials {
			for _, age := range []time.Duration{0, time.Minute} {
				t.Run(name+"/"+failure+"/addresses aged "+age.String(), func(t *testing.T) {
					testkit.Bubble(t, func(t *testing.T) {
						var names flakyNames
						c := newClient(t, Config{AllowHTTP: true, AllowNetworks: loopback, Resolver: &names, DNSCache: DefaultDNSCache, Dial: dial})
						if v := c.Check(t.Context(), tc.url, true); v.Code != "" {
							t.Fatalf("got %+v before the outage, want the host resolved", v)
						}
						names.hostsDown.Store(tc.hostsDown)
						names.checkDown.Store(tc.checkDown)
						<-time.After(age)
						res := c.Do(t.Context(), &Request{Target: target(t, c, tc.url), ConnectTimeout: 3 * time.Second})
						if res.Code == surehook.DNS {
							t.Fatalf("got %q, want a failure at the remembered address", res.Err)
						}
						if got := blamed(t, res); got != tc.ours {
							t.Errorf("blamed the resolver for %q: %t, want %t", res.Err, got, tc.ours)
						}
					})
				})
			}
		}
	}
}

// losesResolver returns a client that keeps its answers fresh, and a function that breaks its resolver.
func losesResolver(t *testing.T, rc *receiver) (c *Client, lose func()) {
	t.Helper()
	var names scripted
	names.set(half{addrs: []netip.Addr{netip.MustParseAddr(pub4)}}, half{err: &net.DNSError{IsNotFound: true}})
	c, _ = routed(t, Config{AllowHTTP: true, Resolver: &names, DNSCache: time.Hour}, map[string]netip.AddrPort{pub4: rc.addr()})
	timeout := half{err: &net.DNSError{IsTimeout: true}}
	return c, func() { names.set(timeout, timeout) }
}

func TestAKeptConnectionThatDiesWithTheResolverIsTheOperators(t *testing.T) {
	c, lose := losesResolver(t, newReceiver(t, nil, func(p *peer) {
		p.request()
		p.say(noContent)
		p.request()
	}))
	want(t, post(t, c, plainHooks, "{}"), "", "")
	lose()
	res := post(t, c, plainHooks, "{}")
	if !res.Reused || !blamed(t, res) {
		t.Errorf("got %+v, want a failure on the kept connection that is blamed on the resolver", res)
	}
}

func TestAReceiversOwnReactionCountsDuringAResolverOutage(t *testing.T) {
	for url, rc := range map[string]*receiver{
		plainHooks:                   newReceiver(t, nil, answering("HTTP/1.1 503 Down\r\nContent-Length: 0\r\n\r\n")),
		"https://" + hooksHost + "/": newReceiver(t, newAuthority(t).serverConfig(t, hooksHost), answering(noContent)),
	} {
		c, lose := losesResolver(t, rc)
		c.Check(t.Context(), url, true)
		lose()
		if res := post(t, c, url, "{}"); blamed(t, res) {
			t.Errorf("%q is blamed on the resolver, want it to count", res.Err)
		}
	}
}

func TestAFailedConnectionCausesNoSecondLookupWhileTheResolverWorks(t *testing.T) {
	s := replying(t, address(pub4), reply{})
	c, _ := routed(t, Config{AllowHTTP: true, Resolver: s.resolver()}, nil)
	if blamed(t, post(t, c, plainHooks, "{}")) {
		t.Error("a refused connection is blamed on the resolver, want it to count")
	}
	if n := s.queries(hooksHost, dns.TypeA); n != 1 {
		t.Errorf("sent %d A queries, want 1", n)
	}
}
