package egress

import (
	"context"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/surehook/surehook"
)

// slowServer returns a name server that holds its replies for hooksHost until the fifth query of each
// family. By then, the server after it has usually responded.
func slowServer(t *testing.T, a, aaaa reply) *nameServer {
	t.Helper()
	s := newNameServer(t)
	for qtype, r := range map[uint16]reply{dns.TypeA: a, dns.TypeAAAA: aaaa} {
		released := make(chan struct{})
		r.after = released
		s.on(hooksHost, qtype, func(n int) reply {
			if n == 5 {
				close(released)
			}
			return r
		})
	}
	return s
}

func TestAFallbackNameServerCannotDenyAHostOfASlowOne(t *testing.T) {
	for name, tc := range map[string]struct {
		first, second reply
		code          surehook.Code
		text          string
	}{
		"NXDOMAIN":                {address(pub4), nxdomain, "", ""},
		"a name without records":  {address(pub4), reply{}, "", ""},
		"the first is guarded":    {address("10.0.0.5"), nxdomain, surehook.SSRFBlocked, "10.0.0.5"},
		"the first denies it too": {nxdomain, nxdomain, surehook.DNS, "no such host"},
		"the first fails":         {servfail, nxdomain, surehook.DNS, "no such host"},
	} {
		t.Run(name, func(t *testing.T) {
			resolver := asking(time.Millisecond, slowServer(t, tc.first, reply{}).addr, replying(t, tc.second, tc.second).addr)
			resolver.askAgain = 10 * time.Millisecond
			want(t, post(t, resolved(t, Config{Resolver: resolver}), plainHooks, "{}"), tc.code, tc.text)
		})
	}
}

func TestAFallbackNameServersDenialCountsIfTheFirstStaysSilent(t *testing.T) {
	resolver := asking(time.Millisecond, silentServer(t), replying(t, nxdomain, nxdomain).addr)
	resolver.grace = time.Millisecond
	want(t, post(t, resolved(t, Config{Resolver: resolver}), plainHooks, "{}"), surehook.DNS, "no such host")
}

func TestAnyNameServerPassesTheResolverCheck(t *testing.T) {
	c := resolved(t, Config{Resolver: asking(time.Millisecond, silentServer(t), newNameServer(t).addr)})
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := c.dns.check(ctx); err != nil {
		t.Errorf("got %v, want the second server to pass the check", err)
	}
}
