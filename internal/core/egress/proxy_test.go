package egress

import (
	"crypto/tls"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit"
)

// tunnel is a proxy that answers CONNECT and joins the two ends.
func tunnel(t *testing.T, conf *tls.Config, to netip.AddrPort, says string) *receiver {
	t.Helper()
	return newReceiver(t, conf, func(p *peer) {
		if !p.request() {
			return
		}
		p.say(says)
		if !strings.Contains(says, " 200 ") {
			return
		}
		up, err := net.Dial("tcp", to.String())
		if err != nil {
			return
		}
		done := make(chan struct{})
		go func() {
			_, _ = io.Copy(p, up)
			_ = p.Close()
			close(done)
		}()
		_, _ = io.Copy(up, p.br)
		_ = up.Close()
		<-done
	})
}

const established = "HTTP/1.1 200 Connection established\r\n\r\n"

func through(t *testing.T, cfg Config, proxy string) *Client {
	t.Helper()
	u, err := url.Parse(proxy)
	if err != nil {
		t.Fatal(err)
	}
	cfg.Proxy = u
	return newClient(t, cfg)
}

// I-13, I-19: through a proxy on a private address, with the same head.
func TestI13_I19_ExplicitProxy(t *testing.T) {
	ca := newAuthority(t)
	rc := newReceiver(t, ca.serverConfig(t, "hooks.example.com"), answering(noContent))
	px := tunnel(t, nil, rc.addr(), established)
	c := through(t, Config{RootCAs: ca.pool, Resolver: resolving("hooks.example.com", pub4)}, "http://user:p%40ss@"+px.ln.Addr().String())
	for i := range 3 {
		res := post(t, c, hooks, "{}")
		want(t, res, "", "")
		if res.Reused != (i > 0) || res.Remote != px.addr() {
			t.Errorf("%+v", res)
		}
	}
	if got, want := px.requests(), "CONNECT hooks.example.com:443 HTTP/1.1\r\nHost: hooks.example.com:443\r\nProxy-Authorization: Basic dXNlcjpwQHNz\r\n\r\n"; len(got) != 1 || got[0] != want {
		t.Errorf("the proxy got %q", got)
	}
	for _, got := range rc.requests() {
		if !strings.Contains(got, "\r\nContent-Length: 2\r\n") || strings.Contains(got, "Proxy-Auth") || !strings.HasPrefix(got, "POST /in?token=SECRET HTTP/1.1\r\n") {
			t.Errorf("the receiver got %q", got)
		}
	}
}

func TestProxyOverTLS(t *testing.T) {
	ca := newAuthority(t)
	rc := newReceiver(t, ca.serverConfig(t, "hooks.example.com"), answering(noContent))
	px := tunnel(t, ca.serverConfig(t, "localhost"), rc.addr(), established)
	c := through(t, Config{RootCAs: ca.pool, Resolver: resolving("hooks.example.com", pub4)},
		strings.Replace("https://"+px.ln.Addr().String(), "127.0.0.1", "localhost", 1))
	want(t, post(t, c, hooks, "{}"), "", "")
}

// I-19: the proxy is no way around the guard.
func TestI19_TargetIsJudgedBeforeTheProxy(t *testing.T) {
	px := tunnel(t, nil, netip.AddrPort{}, established)
	names := resolving("in.example.com", "10.0.0.5")
	names.set("mixed.example.com", pub4, "fd00::1")
	c := through(t, Config{Resolver: names}, px.url())
	want(t, post(t, c, "https://in.example.com/", "{}"), surehook.SSRFBlocked, "10.0.0.5")
	want(t, post(t, c, "https://mixed.example.com/", "{}"), surehook.SSRFBlocked, "fd00::1")
	if _, err := c.ParseURL("https://127.0.0.1/"); err == nil {
		t.Error("the URL rules don't hold before a proxy")
	}
	if px.conns.Load() != 0 {
		t.Error("the proxy was asked")
	}
}

func TestProxyResolvesWhatWeCannot(t *testing.T) {
	ca := newAuthority(t)
	rc := newReceiver(t, ca.serverConfig(t, "hooks.example.com"), answering(noContent))
	px := tunnel(t, nil, rc.addr(), established)
	names := resolving("nothing.example.com")
	c := through(t, Config{RootCAs: ca.pool, Resolver: names}, px.url())
	for range 3 {
		want(t, post(t, c, hooks, "{}"), "", "")
	}
	if names.asked != 2 {
		t.Errorf("%d look-ups: a failure is remembered for a while", names.asked)
	}
	if v := c.Check(t.Context(), hooks, true); v.Verdict != "allow" {
		t.Errorf("%+v", v)
	}
}

func TestProxyRefusals(t *testing.T) {
	for says, text := range map[string]string{
		"HTTP/1.1 407 Auth\r\nContent-Length: 0\r\n\r\n":                    "the proxy refused the tunnel with 407",
		"HTTP/1.1 403 No\r\nX: " + strings.Repeat("x", 64<<10) + "\r\n\r\n": "proxy: the response headers are too large",
		"HTTP/1.1 200 OK\r\n\r\nsurprise":                                   "before the tunnel was used",
		"garbage\r\n\r\n":                                                   "proxy: the response is not valid HTTP",
		"":                                                                  "proxy: ",
	} {
		px := newReceiver(t, nil, func(p *peer) {
			if p.request() {
				p.say(says)
			}
		})
		c := through(t, Config{Resolver: resolving("hooks.example.com", pub4)}, px.url())
		want(t, post(t, c, hooks, "{}"), surehook.Connect, text)
	}
	c := through(t, Config{Resolver: resolving("hooks.example.com", pub4)}, "http://"+closedPort(t).String())
	want(t, post(t, c, hooks, "{}"), surehook.Connect, "proxy: connection refused")
}

func TestMuteProxyIsATimeout(t *testing.T) {
	px := newReceiver(t, nil, func(p *peer) { p.hold() })
	c := through(t, Config{Resolver: resolving("hooks.example.com", pub4)}, px.url())
	postTimesOut(t, c, hooks, "waiting for the proxy")
}

func TestProxySettingIsChecked(t *testing.T) {
	for _, bad := range []string{"socks5://", "http://", "ftp://proxy"} {
		u, err := url.Parse(bad)
		if err != nil {
			t.Fatal(err)
		}
		if c, err := New(Config{Proxy: u}); err == nil {
			c.Close()
			t.Errorf("%s was accepted", bad)
		}
	}
}

func TestProxyReasonGoesOnlyToTheLog(t *testing.T) {
	for header, logged := range map[string]string{
		"X-Squid-Error: planted 0":                                   `target=hooks.example.com:443 status=403 reason="planted 0"`,
		"X-Smokescreen-Error: planted\t\xff":                         "reason=planted??\n",
		"X-Smokescreen-Error: planted" + strings.Repeat("x", 10_000): "reason=planted" + strings.Repeat("x", maxProxyReason-len("planted")) + "\n",
	} {
		var log testkit.Buffer
		px := tunnel(t, nil, netip.AddrPort{}, "HTTP/1.1 403 No\r\n"+header+"\r\n\r\n")
		c := through(t, Config{Resolver: resolving("hooks.example.com", pub4), Log: slog.New(slog.NewTextHandler(&log, nil))}, px.url())
		res := post(t, c, hooks, "{}")
		want(t, res, surehook.Connect, "the proxy refused the tunnel with 403")
		if strings.Contains(fmt.Sprintf("%+v", res), "planted") || !strings.Contains(log.String(), logged) {
			t.Errorf("the result is %+v, and the log has %q", res, &log)
		}
	}
}

func TestOnlyTheProxyGetsItsCurrentCertificate(t *testing.T) {
	ca := newAuthority(t)
	presented := make(chan string, 10)
	asking := func(name string) *tls.Config {
		conf := ca.serverConfig(t, name)
		conf.ClientAuth = tls.RequestClientCert
		conf.VerifyConnection = func(state tls.ConnectionState) error {
			for _, peer := range state.PeerCertificates {
				presented <- peer.DNSNames[0] + " to " + name
			}
			return nil
		}
		return conf
	}
	rc := newReceiver(t, asking("hooks.example.com"), answering("HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n"))
	px := tunnel(t, asking("localhost"), rc.addr(), established)
	var current atomic.Pointer[tls.Certificate]
	c := through(t, Config{RootCAs: ca.pool, Resolver: resolving("hooks.example.com", pub4),
		ProxyCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return current.Load(), nil }},
		fmt.Sprint("https://localhost:", px.addr().Port()))
	for _, name := range []string{"first.example.com", "renewed.example.com"} {
		current.Store(new(ca.issue(t, time.Now().Add(time.Hour), name)))
		want(t, post(t, c, hooks, "{}"), "", "")
		if len(presented) != 1 {
			t.Fatalf("%d certificates were presented", len(presented))
		}
		if got := <-presented; got != name+" to localhost" {
			t.Errorf("presented %s, want %s", got, name)
		}
	}
}

func TestProxyTLSFailureIsNotBlamedOnTheReceiver(t *testing.T) {
	ca := newAuthority(t)
	conf := ca.serverConfig(t, "localhost")
	conf.ClientAuth = tls.RequireAnyClientCert
	px := tunnel(t, conf, netip.AddrPort{}, established)
	for reason, cfg := range map[string]Config{"certificate required": {RootCAs: ca.pool}, "unknown authority": {RootCAs: newAuthority(t).pool}} {
		var log testkit.Buffer
		cfg.Resolver, cfg.Log = resolving("hooks.example.com", pub4), slog.New(slog.NewTextHandler(&log, nil))
		c := through(t, cfg, fmt.Sprint("https://localhost:", px.addr().Port()))
		want(t, post(t, c, hooks, "{}"), surehook.Connect, "TLS with the proxy failed")
		if !strings.Contains(log.String(), reason) {
			t.Errorf("the log has %q, want %q", &log, reason)
		}
	}
}
