package egress

import (
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/netip"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/net/http2"

	"github.com/surehook/surehook"
)

// serverFunc serves h on ln until ln is closed.
type serverFunc func(t *testing.T, ln net.Listener, conf *tls.Config, h http.Handler)

// netHTTP is a net/http server that speaks HTTP/2, and HTTP/1 if http1 is set.
func netHTTP(http1 bool) serverFunc {
	return func(t *testing.T, ln net.Listener, conf *tls.Config, h http.Handler) {
		s := &http.Server{Handler: h, Protocols: new(http.Protocols), ErrorLog: log.New(io.Discard, "", 0)}
		s.Protocols.SetHTTP1(http1)
		s.Protocols.SetHTTP2(true)
		t.Cleanup(func() { _ = s.Close() })
		go func() { _ = s.Serve(tls.NewListener(ln, conf)) }()
	}
}

// priorKnowledge starts HTTP/2 whatever the handshake selected, as gRPC servers do.
//
//nolint:staticcheck // net/http has no server that sends its settings before the client's preface
func priorKnowledge(t *testing.T, ln net.Listener, conf *tls.Config, h http.Handler) {
	options := &http2.ServeConnOpts{Handler: h, BaseConfig: &http.Server{ErrorLog: log.New(io.Discard, "", 0)}}
	go func() {
		for {
			nc, err := ln.Accept()
			if err != nil {
				return
			}
			go func() {
				tc := tls.Server(nc, conf)
				_ = tc.HandshakeContext(t.Context()) // ServeConn fails too
				new(http2.Server).ServeConn(tc, options)
			}()
		}
	}()
}

// rejectingHTTP1 responds to HTTP/1 requests with status.
func rejectingHTTP1(status int) serverFunc {
	return func(t *testing.T, ln net.Listener, conf *tls.Config, h http.Handler) {
		conf.NextProtos = []string{"h2", "http/1.1"}
		netHTTP(true)(t, ln, conf, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.ProtoMajor == 1 {
				w.WriteHeader(status)
				return
			}
			h.ServeHTTP(w, r)
		}))
	}
}

func alerting(t *testing.T, ln net.Listener, conf *tls.Config, h http.Handler) {
	alertWithoutHTTP2(conf)
	netHTTP(false)(t, ln, conf, h)
}

var http2OnlyServers = map[string]serverFunc{
	"alert":           alerting,
	"closes":          netHTTP(false),
	"prior knowledge": priorKnowledge,
	"505":             rejectingHTTP1(http.StatusHTTPVersionNotSupported),
	"426":             rejectingHTTP1(http.StatusUpgradeRequired),
}

// testOrigin is a server at hooks.example.com whose ALPN list is h2, and its client.
type testOrigin struct {
	client *Client
	ca     *authority
	addr   netip.AddrPort
	dials  *routes
}

func startOrigin(t *testing.T, serve serverFunc, clientAuth tls.ClientAuthType, h http.HandlerFunc) *testOrigin {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = ln.Close() })
	o := &testOrigin{ca: newAuthority(t), addr: netip.MustParseAddrPort(ln.Addr().String())}
	conf := o.ca.serverConfig(t, "hooks.example.com")
	conf.NextProtos = []string{"h2"}
	conf.ClientAuth = clientAuth
	serve(t, ln, conf, h)
	cfg := Config{RootCAs: o.ca.pool, Resolver: resolving("hooks.example.com", pub4)}
	o.client, o.dials = routed(t, cfg, map[string]netip.AddrPort{pub4: o.addr})
	return o
}

func TestHTTP1IsPreferred(t *testing.T) {
	for name, protocols := range map[string][]string{"both listed": {"h2", "http/1.1"}, "only h2 listed": {"h2"}, "no ALPN": nil} {
		o := startOrigin(t, func(t *testing.T, ln net.Listener, conf *tls.Config, h http.Handler) {
			conf.NextProtos = protocols
			netHTTP(true)(t, ln, conf, h)
		}, tls.NoClientCert, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) })
		for range 2 {
			if res := post(t, o.client, hooks, "{}"); res.Proto != protoHTTP11 {
				t.Errorf("%s: %+v", name, res)
			}
		}
		if n := len(o.dials.dialled()); n != 1 {
			t.Errorf("%s: %d connections", name, n)
		}
	}
}

func TestHTTP2OnlyServersGetEachRequestOnce(t *testing.T) {
	const burst = 8
	for name, serve := range http2OnlyServers {
		t.Run(name, func(t *testing.T) {
			var handled atomic.Int32
			o := startOrigin(t, serve, tls.NoClientCert, func(w http.ResponseWriter, r *http.Request) {
				handled.Add(1)
				n, _ := io.Copy(io.Discard, r.Body)
				fmt.Fprint(w, n)
			})
			send := func(size int) {
				res := post(t, o.client, hooks, strings.Repeat("b", size))
				if res.Proto != "HTTP/2.0" || string(res.Body) != strconv.Itoa(size) {
					t.Errorf("%d bytes: %+v", size, res)
				}
			}
			var wg sync.WaitGroup
			for i := range burst {
				wg.Go(func() { send(i * 10_000) })
			}
			wg.Wait()
			dials := len(o.dials.dialled())
			send(2)
			if n := len(o.dials.dialled()) - dials; n != 0 {
				t.Errorf("%d more connections to a known origin", n)
			}
			if n := handled.Load(); n != burst+1 {
				t.Errorf("%d requests were handled", n)
			}
		})
	}
}

func TestHTTP2OnlyNode(t *testing.T) {
	for _, mode := range []string{"h2", "h2-403"} {
		t.Run(mode, func(t *testing.T) {
			ca := newAuthority(t)
			url := nodeReceiver(t, ca, mode) + "0"
			c := newClient(t, Config{AllowNetworks: loopback, RootCAs: ca.pool})
			for _, size := range []int{2, 0, 1 << 20, 2} {
				res := post(t, c, url, strings.Repeat("b", size))
				if string(res.Body) != fmt.Sprintf("2.0 %d anonymous", size) {
					t.Errorf("%d bytes: %+v", size, res)
				}
			}
		})
	}
}

func TestHTTP2UsesClientCertificates(t *testing.T) {
	for name, serve := range http2OnlyServers {
		t.Run(name, func(t *testing.T) {
			o := startOrigin(t, serve, tls.RequireAnyClientCert, func(w http.ResponseWriter, r *http.Request) {
				fmt.Fprint(w, r.Proto, " ", r.TLS.PeerCertificates[0].Subject.CommonName)
			})
			credentials := &TLSCredentials{key: " leaf", certificate: new(o.ca.issue(t, time.Now().Add(time.Hour)))}
			res := o.client.Do(t.Context(), &Request{Target: target(t, o.client, hooks), TLS: credentials, Timeout: patience})
			if string(res.Body) != "HTTP/2.0 leaf" {
				t.Errorf("%+v", res)
			}
			want(t, post(t, o.client, hooks, "{}"), surehook.TLS, "certificate required")
		})
	}
}

func TestHTTP2ThroughAProxy(t *testing.T) {
	for name, serve := range http2OnlyServers {
		t.Run(name, func(t *testing.T) {
			o := startOrigin(t, serve, tls.NoClientCert, func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Proto) })
			proxy := tunnel(t, nil, o.addr, established)
			c := through(t, Config{RootCAs: o.ca.pool, Resolver: resolving("hooks.example.com", pub4)}, proxy.url())
			if res := post(t, c, hooks, "{}"); string(res.Body) != "HTTP/2.0" || res.Remote != proxy.addr() {
				t.Errorf("%+v", res)
			}
		})
	}
}

// This server selects no protocol for HTTP/1.1 and closes, like one that speaks only HTTP/2.
func TestCrashOfAnHTTP1HandlerIsNotAProtocolRefusal(t *testing.T) {
	var handled atomic.Int32
	o := startOrigin(t, netHTTP(true), tls.NoClientCert, func(http.ResponseWriter, *http.Request) {
		if handled.Add(1) == 1 {
			panic(http.ErrAbortHandler)
		}
	})
	want(t, postResending(t, o.client, hooks), surehook.Connect, "closed the connection before responding")
	if res := post(t, o.client, hooks, "{}"); res.Proto != protoHTTP11 || handled.Load() != 2 {
		t.Errorf("%d requests, %+v", handled.Load(), res)
	}
}

func TestVersionStatusStandsWithoutHTTP2(t *testing.T) {
	var handled atomic.Int32
	c := origin(t, false, Config{}, func(w http.ResponseWriter, _ *http.Request) {
		handled.Add(1)
		w.WriteHeader(http.StatusHTTPVersionNotSupported)
	})
	want(t, post(t, c, hooks, "{}"), surehook.Status5xx, "505")
	if n := handled.Load(); n != 1 {
		t.Errorf("%d requests", n)
	}
}

func TestOriginReturnsToHTTP1AfterExpiry(t *testing.T) {
	o := startOrigin(t, netHTTP(true), tls.NoClientCert, func(http.ResponseWriter, *http.Request) {})
	var k clock
	o.client.now = k.now
	o.client.http2.add(target(t, o.client, hooks).key, k.now())
	for _, proto := range []string{"HTTP/2.0", protoHTTP11} {
		if res := post(t, o.client, hooks, "{}"); res.Proto != proto {
			t.Errorf("want %s, got %+v", proto, res)
		}
		k.advance(originTTL)
	}
}

func TestOriginSetIsBounded(t *testing.T) {
	var set originSet
	now := time.Now()
	for i := range maxOrigins + 100 {
		set.add(strconv.Itoa(i), now)
		if !set.has(strconv.Itoa(i), now) {
			t.Fatalf("origin %d was evicted by its own insertion", i)
		}
	}
	if n := len(set.until); n != maxOrigins {
		t.Errorf("%d origins", n)
	}
}
