package egress

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/surehook/surehook/internal/testkit"
)

// blamed reports whether a failed request is the operator's fault.
func blamed(t *testing.T, res Result) bool {
	t.Helper()
	if res.Code == "" {
		t.Fatal("the request succeeded, want a failure")
	}
	return res.Suspect != nil && res.Suspect.Blame(t.Context()) != nil
}

type resolverFunc func() error

func (f resolverFunc) LookupNetIP(context.Context, string, string) ([]netip.Addr, error) {
	return nil, f()
}

func TestOnlyAResolverThatFailsForEveryNameIsBlamed(t *testing.T) {
	for name, tc := range map[string]struct {
		resolver Resolver
		ours     bool
	}{
		"the zone fails":           {replying(t, servfail, servfail).resolver(), false},
		"the zone refuses":         {replying(t, refused, refused).resolver(), false},
		"no such host":             {replying(t, nxdomain, nxdomain).resolver(), false},
		"a program's own error":    {resolverFunc(func() error { return errors.New("unknown host") }), false},
		"every query times out":    {resolverFunc(func() error { return &net.DNSError{IsTimeout: true} }), true},
		"every query has SERVFAIL": {resolverFunc(func() error { return &net.DNSError{IsTemporary: true} }), true},
	} {
		if got := blamed(t, post(t, resolved(t, Config{Resolver: tc.resolver}), plainHooks, "{}")); got != tc.ours {
			t.Errorf("%s: blamed the resolver: %t, want %t", name, got, tc.ours)
		}
	}
}

func TestASilentZoneIsTheTenants(t *testing.T) {
	s := newNameServer(t)
	s.on(hooksHost, dns.TypeA, func(int) reply { return noReply })
	c := resolved(t, Config{Resolver: s.resolver()})
	res := postTimesOut(t, c, plainHooks, "resolving")
	if res.Suspect == nil || blamed(t, res) {
		t.Errorf("the suspect is %v, want a resolver that passes its check", res.Suspect)
	}
}

// refusesOneHost returns the URL of a proxy that has a response of its own for hooksHost.
func refusesOneHost(t *testing.T, response string) string {
	t.Helper()
	return newReceiver(t, nil, func(p *peer) {
		req, err := http.ReadRequest(p.br)
		switch {
		case err != nil:
		case strings.HasPrefix(req.Host, hooksHost):
			p.say(response)
		default:
			p.say("HTTP/1.1 503 Unknown host\r\n\r\n")
		}
	}).url()
}

// socksReplying returns the URL of a SOCKS5 proxy that sends the same replies to every client.
func socksReplying(t *testing.T, replies string) string {
	t.Helper()
	return "socks5://user:password@" + newReceiver(t, nil, func(p *peer) {
		p.say(replies)
		_, _ = io.Copy(io.Discard, p.br)
	}).addr().String()
}

func TestOnlyAnUnreachableProxyIsBlamed(t *testing.T) {
	closed := closedPort(t).String()
	refusing := tunnel(t, nil, netip.AddrPort{}, "HTTP/1.1 502 Bad Gateway\r\n\r\n")
	hangsUp := tunnel(t, nil, newReceiver(t, nil, func(*peer) {}).addr(), established)
	untrusted := tunnel(t, newAuthority(t).serverConfig(t, "localhost"), netip.AddrPort{}, established)
	noBackend := newReceiver(t, nil, func(*peer) {}).addr().String()
	const challenge = "HTTP/1.1 407 Login\r\nProxy-Authenticate: Basic\r\n\r\n"
	wrongLogin := tunnel(t, nil, netip.AddrPort{}, challenge)
	smokescreen := tunnel(t, nil, netip.AddrPort{}, "HTTP/1.1 407 Request rejected by proxy\r\n\r\n")
	for proxy, ours := range map[string]bool{
		"http://" + noBackend:                                true,
		"socks5://" + noBackend:                              true,
		wrongLogin.url():                                     true,
		smokescreen.url():                                    false,
		refusesOneHost(t, challenge):                         false,
		refusesOneHost(t, ""):                                false,
		socksReplying(t, "\x05\xff"):                         true,  // no acceptable method
		socksReplying(t, "\x05\x02\x01\x01"):                 true,  // a wrong password
		socksReplying(t, "\x05\x02\x01\x00\x05\x04\x00\x01"): false, // an unreachable host
		"http://" + closed:                                   true,
		"socks5://" + closed:                                 true,
		"https://" + untrusted.addr().String():               true,
		refusing.url():                                       false,
		hangsUp.url():                                        false,
	} {
		c := through(t, Config{AllowHTTP: true, Resolver: resolving(hooksHost, pub4)}, proxy)
		if got := blamed(t, post(t, c, plainHooks, "{}")); got != ours {
			t.Errorf("%s: blamed the proxy: %t, want %t", proxy, got, ours)
		}
	}
}

func TestADeniedTargetIsNoRefusedLogin(t *testing.T) {
	var h loginHistory
	for i, step := range []struct {
		note    func(string)
		target  string
		refused bool
	}{
		{h.noteDemand, "a:443", true},
		{h.noteAccepted, "a:443", false},
		{h.noteDemand, "denied:443", false},
		{h.noteDemand, "a:443", true},
		{h.noteDemand, "denied:443", true},
		{h.noteAccepted, "b:443", false},
	} {
		step.note(step.target)
		if got := h.isRefused(); got != step.refused {
			t.Errorf("after step %d, the login counts as refused: %t, want %t", i+1, got, step.refused)
		}
	}
}

func TestFailedRequestsShareChecks(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		var outage error
		probes := 0
		d := NewDependency(Proxy, func(context.Context) error {
			probes++
			return outage
		})
		_ = d.Blame(t.Context())
		done := make(chan error)
		for range 100 {
			go func() { done <- d.Blame(t.Context()) }()
		}
		for range 100 {
			if err := <-done; err != nil {
				t.Errorf("a working dependency is blamed: %v", err)
			}
		}
		if probes != 2 {
			t.Errorf("made %d probes, want one for the first request and one for the burst", probes)
		}
		<-time.After(time.Millisecond)
		outage = errors.New("down")
		if d.Blame(t.Context()) == nil {
			t.Error("an earlier success hid a new outage")
		}
		outage = nil
		<-time.After(time.Second)
		if d.Check(t.Context()) != nil || d.Blame(t.Context()) == nil {
			t.Error("want a passing check, and a request from the outage still excused")
		}
		<-time.After(outageMemory)
		if err := d.Blame(t.Context()); err != nil {
			t.Errorf("got %v long after the outage, want nil", err)
		}
	})
}
