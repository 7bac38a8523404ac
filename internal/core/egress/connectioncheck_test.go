package egress

import (
	"bytes"
	"crypto/tls"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook"
)

func checkHooks(t *testing.T, c *Client) []ConnectionCheck {
	t.Helper()
	checks, _ := c.CheckConnections(t.Context(), &Request{Target: target(t, c, hooks), Timeout: patience})
	return checks
}

func TestACheckAndAnAttemptNameTheSameTLSCause(t *testing.T) {
	ca := newAuthority(t)
	other := newAuthority(t)
	foreign := other.issue(t, time.Now().Add(time.Hour), "hooks.example.com")
	for cause, change := range map[string]func(*tls.Config){
		"no intermediate certificate": func(c *tls.Config) { c.Certificates[0] = foreign },
		"its CA is private, or": func(c *tls.Config) {
			c.Certificates[0] = tls.Certificate{Certificate: [][]byte{foreign.Certificate[0], other.cert.Raw}, PrivateKey: foreign.PrivateKey}
		},
		"no cipher suite": func(c *tls.Config) {
			c.MaxVersion = tls.VersionTLS12
			c.CipherSuites = []uint16{tls.TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256}
		},
		"needs TLS 1.2 or 1.3": func(c *tls.Config) {
			c.MinVersion = tls.VersionTLS10
			c.MaxVersion = tls.VersionTLS11
		},
		"failed: invalid signature by the server certificate": func(c *tls.Config) { c.Certificates[0].PrivateKey = foreign.PrivateKey },
		"negative serial number": func(c *tls.Config) {
			chain := c.Certificates[0].Certificate
			chain[0] = bytes.Replace(chain[0], []byte{2, 1, 2, 2, 1, 2}, []byte{2, 1, 2, 2, 1, 0x82}, 1) // the version, and then the serial number
		},
	} {
		t.Run(cause, func(t *testing.T) {
			server := ca.serverConfig(t, "hooks.example.com")
			change(server)
			_, c := secured(t, server, Config{RootCAs: ca.pool}, answering(noContent))
			res := post(t, c, hooks, "{}")
			want(t, res, surehook.TLS, cause)
			if got := checkHooks(t, c)[0]; got.Code != res.Code || got.Err != res.Err {
				t.Errorf("the check gives %+v, want the attempt's %q", got, res.Err)
			}
		})
	}
}

func TestACheckTriesEachAddressAndSendsNothing(t *testing.T) {
	ca := newAuthority(t)
	good := newReceiver(t, ca.serverConfig(t, "hooks.example.com"), answering(noContent))
	demanding := ca.serverConfig(t, "hooks.example.com")
	demanding.ClientAuth = tls.RequireAnyClientCert
	bad := newReceiver(t, demanding, answering(noContent))
	names := resolving("hooks.example.com", pub4)
	c, _ := routed(t, Config{RootCAs: ca.pool, Resolver: names}, map[string]netip.AddrPort{pub4: good.addr(), pub6: bad.addr()})
	want(t, post(t, c, hooks, "{}"), "", "") // leaves a connection and a session, which the check must not use

	const second = "93.184.215.15"
	names.set("hooks.example.com", pub4, second, pub6)
	checks := checkHooks(t, c)
	if len(checks) != 3 {
		t.Fatalf("got %+v, want a result for each of 3 addresses", checks)
	}
	for i, expected := range []string{pub4 + " TLS 1.3", second + " connection refused", pub6 + " the receiver refused: certificate required"} {
		if got := checks[i].Address.String() + " " + checks[i].TLSVersion + checks[i].Err; !strings.HasPrefix(got, expected) {
			t.Errorf("got %q, want %q", got, expected)
		}
	}
	if n := len(good.requests()); n != 1 {
		t.Errorf("the receiver got %d requests, want only the delivery", n)
	}

	names.set("hooks.example.com", pub4, "127.0.0.1")
	if checks := checkHooks(t, c); len(checks) != 1 || checks[0].Code != surehook.SSRFBlocked {
		t.Errorf("with a private address: got %+v, want the whole host blocked", checks)
	}
}
