package egress

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

func eachProtocol(t *testing.T, test func(t *testing.T, h2 bool)) {
	t.Run("HTTP1", func(t *testing.T) { test(t, false) })
	t.Run("HTTP2", func(t *testing.T) { test(t, true) })
}

// tlsServer serves *.example.com with only one protocol.
func tlsServer(t *testing.T, ca *authority, h2 bool, h http.HandlerFunc) netip.AddrPort {
	s := httptest.NewUnstartedServer(h)
	s.TLS = ca.serverConfig(t, "*.example.com")
	if h2 {
		refuseHTTP1(s)
	}
	s.Config.ErrorLog = log.New(io.Discard, "", 0)
	s.StartTLS()
	t.Cleanup(s.Close)
	return netip.MustParseAddrPort(s.Listener.Addr().String())
}

// origin returns a client that reaches h at hooks.example.com, on any port.
func origin(t *testing.T, h2 bool, cfg Config, h http.HandlerFunc) *Client {
	ca := newAuthority(t)
	cfg.RootCAs, cfg.Resolver = ca.pool, resolving("hooks.example.com", pub4)
	c, _ := routed(t, cfg, map[string]netip.AddrPort{pub4: tlsServer(t, ca, h2, h)})
	return c
}

// stalling never reads or responds to requests for /stall.
func stalling(t *testing.T, arrived chan<- struct{}) http.HandlerFunc {
	return func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/stall" {
			_, _ = io.Copy(io.Discard, r.Body)
			return
		}
		arrived <- struct{}{}
		<-t.Context().Done()
	}
}

// stall sends a request to /stall and returns a function that cancels it.
func stall(t *testing.T, c *Client, body []byte) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	r := &Request{Target: target(t, c, "https://hooks.example.com/stall"), Body: body, Timeout: time.Hour}
	var wg sync.WaitGroup
	wg.Go(func() { c.Do(ctx, r) })
	t.Cleanup(wg.Wait)
	return func() { cancel(); wg.Wait() }
}

func TestStalledRequestsDoNotBlockTheirOrigin(t *testing.T) {
	for _, size := range []int{10, 200 << 10, 1 << 20, 3 << 20} {
		t.Run(strconv.Itoa(size), func(t *testing.T) {
			eachProtocol(t, func(t *testing.T, h2 bool) {
				arrived, body := make(chan struct{}), make([]byte, size)
				c := origin(t, h2, Config{}, stalling(t, arrived))
				for i := range 10 {
					stop := stall(t, c, body)
					<-arrived
					if i >= 5 {
						stop() // the handler keeps running
					}
					want(t, post(t, c, hooks, "{}"), "", "")
					want(t, post(t, c, hooks, string(body)), "", "")
				}
			})
		})
	}
}

func TestStalledHandshakesDoNotBlockTheirOrigin(t *testing.T) {
	const stalled = 4
	ca, arrived := newAuthority(t), make(chan struct{})
	_, c := secured(t, ca.serverConfig(t, "hooks.example.com"), Config{RootCAs: ca.pool}, func(p *peer) {
		if p.nr <= stalled {
			arrived <- struct{}{}
			p.hold()
		}
		answering(noContent)(p)
	})
	for range stalled {
		stall(t, c, nil)
		<-arrived
	}
	want(t, post(t, c, hooks, "{}"), "", "")
}

func TestLargeBodyIsNotCopied(t *testing.T) {
	eachProtocol(t, func(t *testing.T, h2 bool) {
		arrived, body := make(chan struct{}), make([]byte, 32<<20)
		c := origin(t, h2, Config{}, stalling(t, arrived))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		stall(t, c, body)
		<-arrived
		runtime.ReadMemStats(&after)
		if n := after.TotalAlloc - before.TotalAlloc; n > 8<<20 {
			t.Errorf("allocated %d bytes", n)
		}
	})
}

func atPort(i int) string { return fmt.Sprintf("https://hooks.example.com:%d/", 20000+i) }

func TestMaxConnsEvictsTheLeastRecentlyUsed(t *testing.T) {
	eachProtocol(t, func(t *testing.T, h2 bool) {
		c := origin(t, h2, Config{MaxConns: 2}, stalling(t, nil))
		for i, port := range []int{1, 2, 1, 3, 1, 2} {
			if res := post(t, c, atPort(port), "{}"); res.Code != "" || res.Reused != (i == 2 || i == 4) {
				t.Errorf("request %d: %+v", i, res)
			}
		}
	})
}

func TestMaxConnsWaitsWhenNoneIsIdle(t *testing.T) {
	eachProtocol(t, func(t *testing.T, h2 bool) {
		arrived := make(chan struct{})
		c := origin(t, h2, Config{MaxConns: 1, DNSCache: time.Hour}, stalling(t, arrived))
		stop := stall(t, c, nil)
		<-arrived
		postTimesOut(t, c, atPort(1), "waiting for a connection")
		go stop()
		want(t, post(t, c, atPort(1), "{}"), "", "")
	})
}

type countedConn struct {
	*net.TCPConn
	closed func()
}

func (c countedConn) Close() error {
	defer c.closed()
	return c.TCPConn.Close()
}

func TestMaxConnsHoldsUnderLoad(t *testing.T) {
	eachProtocol(t, func(t *testing.T, h2 bool) {
		ca := newAuthority(t)
		addr := tlsServer(t, ca, h2, func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) })
		var open atomic.Int32
		c := newClient(t, Config{MaxConns: 3, MaxConnsPerHost: 2, RootCAs: ca.pool, Resolver: resolving("hooks.example.com", pub4),
			Dial: func(context.Context, netip.AddrPort) (net.Conn, error) {
				if n := open.Add(1); n > 3 {
					t.Errorf("%d sockets are open", n)
				}
				nc, err := net.DialTCP("tcp", nil, net.TCPAddrFromAddrPort(addr))
				return countedConn{nc, sync.OnceFunc(func() { open.Add(-1) })}, err
			}})
		var wg sync.WaitGroup
		for worker := range 24 {
			wg.Go(func() {
				for i := range 8 {
					url, body := atPort((worker+i)%5), fmt.Sprint(worker, i)
					c.Do(t.Context(), &Request{Target: target(t, c, url), Timeout: time.Duration(i+1) * 100 * time.Microsecond})
					if res := ask(t, c, url, body); res.Code != "" || string(res.Body) != body {
						t.Errorf("%+v", res)
					}
				}
			})
		}
		wg.Wait()
		c.Close()
		c.pool.mu.Lock()
		defer c.pool.mu.Unlock()
		if c.pool.sockets != 0 || len(c.pool.hosts) != 0 || open.Load() != 0 {
			t.Errorf("left over: %d counted sockets, %d hosts, %d open sockets", c.pool.sockets, len(c.pool.hosts), open.Load())
		}
	})
}

func TestTLSSessionsResumePerPort(t *testing.T) {
	ca := newAuthority(t)
	c := newClient(t, Config{AllowNetworks: loopback, MaxConns: 1, RootCAs: ca.pool, Resolver: resolving("hooks.example.com", "127.0.0.1")})
	var urls []string
	for i := range 4 {
		addr := tlsServer(t, ca, i%2 == 0, func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.TLS.DidResume) })
		urls = append(urls, fmt.Sprintf("https://hooks.example.com:%d/", addr.Port()))
	}
	for _, resumed := range []string{"false", "true"} {
		for i, url := range urls {
			if res := ask(t, c, url, "{}"); string(res.Body) != resumed {
				t.Errorf("origin %d: resumed %q, want %s", i, res.Body, resumed)
			}
		}
		for i := range 4000 {
			c.tls.Load().ClientSessionCache.Put(strconv.Itoa(i), &tls.ClientSessionState{})
		}
	}
}

func TestRequestsThatMayHangLeaveIdleConnections(t *testing.T) {
	arrived := make(chan struct{})
	c := origin(t, false, Config{}, stalling(t, arrived))
	want(t, post(t, c, "https://hooks.example.com/ok", "{}"), "", "")
	ctx, cancel := context.WithCancel(t.Context())
	var hanging sync.WaitGroup
	defer hanging.Wait()
	defer cancel()
	for range 5 {
		r := &Request{Target: target(t, c, "https://hooks.example.com/stall"), Timeout: time.Hour, MayHang: true}
		hanging.Go(func() { c.Do(ctx, r) })
		<-arrived
		if res := post(t, c, "https://hooks.example.com/ok", "{}"); !res.Reused {
			t.Fatalf("the healthy request did not reuse its connection: %+v", res)
		}
	}
}

func TestRequestsThatMayHangReuseConnectionsBeyondTheReserve(t *testing.T) {
	rc := newReceiver(t, nil, answering(noContent))
	c := local(t)
	for range 20 {
		want(t, c.Do(t.Context(), &Request{Target: target(t, c, rc.url()), MayHang: true}), "", "")
	}
	if n := rc.conns.Load(); n != idleReserve+1 {
		t.Errorf("%d connections, want %d", n, idleReserve+1)
	}
}
