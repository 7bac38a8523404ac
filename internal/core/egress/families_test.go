package egress

import (
	"context"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit"
)

func TestAHostIsReachedAlthoughOneFamilyIsNeverAnswered(t *testing.T) {
	for name, tc := range map[string]struct {
		addr   string
		silent uint16
		code   surehook.Code
		text   string
	}{
		"a public A":     {pub4, dns.TypeAAAA, "", ""},
		"a public AAAA":  {pub6, dns.TypeA, "", ""},
		"a private A":    {"10.0.0.5", dns.TypeAAAA, surehook.SSRFBlocked, "10.0.0.5"},
		"a private AAAA": {"fd00::1", dns.TypeA, surehook.SSRFBlocked, "fd00::1"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newNameServer(t)
			s.a(hooksHost, tc.addr)
			s.on(hooksHost, tc.silent, func(int) reply { return noReply })
			rc := newReceiver(t, nil, answering(noContent)).addr()
			c, _ := routed(t, Config{AllowHTTP: true, Resolver: s.resolver()}, map[string]netip.AddrPort{pub4: rc, pub6: rc})
			c.dns.familyGrace = time.Millisecond
			want(t, post(t, c, plainHooks, "{}"), tc.code, tc.text)
		})
	}
}

// delayedAddress is a resolver's response for one family.
type delayedAddress struct {
	addr  string
	delay time.Duration
}

// delayedNames is a resolver whose keys are the networks ip4 and ip6.
type delayedNames map[string]delayedAddress

func (n delayedNames) LookupNetIP(ctx context.Context, network, _ string) ([]netip.Addr, error) {
	select {
	case <-time.After(n[network].delay):
		return []netip.Addr{netip.MustParseAddr(n[network].addr)}, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func TestASlowFamilyIsStillGuarded(t *testing.T) {
	for _, names := range []delayedNames{
		{"ip4": {pub4, 0}, "ip6": {"fd00::1", 2 * time.Second}},
		{"ip4": {"10.0.0.5", 2 * time.Second}, "ip6": {pub6, 0}},
	} {
		testkit.Bubble(t, func(t *testing.T) {
			c := newClient(t, Config{AllowHTTP: true, Resolver: names})
			if v := c.Check(t.Context(), plainHooks, true); v.Code != surehook.SSRFBlocked {
				t.Errorf("%v: got %+v, want the host blocked", names, v)
			}
		})
	}
}

func TestASilentFamilyRarelyDelaysABusyHost(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		c := newClient(t, Config{AllowHTTP: true, DNSCache: DefaultDNSCache, Resolver: delayedNames{"ip4": {pub4, 0}, "ip6": {pub6, time.Hour}}})
		var waited time.Duration
		for range 2 * keepAddresses / time.Minute {
			for range 60 {
				start := time.Now()
				if v := c.Check(t.Context(), plainHooks, true); v.Code != "" {
					t.Fatalf("got %+v, want the host resolved", v)
				}
				waited += time.Since(start)
				<-time.After(time.Second)
			}
		}
		if limit := 3 * familyGrace; waited > limit {
			t.Errorf("requests waited %s in all, want at most %s: once at the start, and whenever the kept addresses expire", waited, limit)
		}
	})
}

func TestASilentFamilyKeepsItsLastApprovedAddresses(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		names := delayedNames{"ip4": {pub4, 0}, "ip6": {pub6, 0}}
		c := newClient(t, Config{DNSCache: DefaultDNSCache, Resolver: names})
		first, _ := c.dns.lookup(t.Context(), hooksHost)
		names["ip4"] = delayedAddress{pub4, time.Hour}
		<-time.After(time.Minute)
		second, err := c.dns.lookup(t.Context(), hooksHost)
		if err != nil || !slices.Equal(second.addrs, first.addrs) {
			t.Errorf("got %+v and %v, want %v", second, err, first.addrs)
		}
	})
}
