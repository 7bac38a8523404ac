package egress

import (
	"crypto/tls"
	"fmt"
	"sync"
	"testing"
	"time"
)

// eachScheme runs a test against an HTTP and an HTTPS receiver. serve starts the receiver, and
// returns a function that makes one request, which must succeed.
func eachScheme(t *testing.T, test func(t *testing.T, serve func(func(*peer)) (send func(mayHang bool) Result))) {
	const host = "hooks.example.com"
	ca := newAuthority(t)
	for scheme, conf := range map[string]*tls.Config{"http": nil, "https": ca.serverConfig(t, host)} {
		t.Run(scheme, func(t *testing.T) {
			test(t, func(script func(*peer)) func(bool) Result {
				rc := newReceiver(t, conf, script)
				c := newClient(t, Config{AllowNetworks: loopback, RootCAs: ca.pool, Resolver: resolving(host, "127.0.0.1"), IdleTimeout: time.Hour})
				to := target(t, c, fmt.Sprintf("%s://%s:%d/", scheme, host, rc.addr().Port()))
				return func(mayHang bool) Result {
					res := c.Do(t.Context(), &Request{Target: to, Body: []byte("{}"), Timeout: patience, MayHang: mayHang})
					if res.Code != "" {
						t.Errorf("a request ended with %s (%s), want a success", res.Code, res.Err)
					}
					return res
				}
			})
		})
	}
}

// singleThreaded serves one connection until the client closes it.
func singleThreaded() func(*peer) {
	var thread sync.Mutex
	return func(p *peer) {
		thread.Lock()
		defer thread.Unlock()
		answering(noContent)(p)
	}
}

func TestASingleThreadedServerWithKeepAliveGetsEveryRequest(t *testing.T) {
	eachScheme(t, func(t *testing.T, serve func(func(*peer)) func(bool) Result) {
		send := serve(singleThreaded())
		var senders sync.WaitGroup
		for range 4 {
			senders.Go(func() {
				for range 5 {
					send(false)
				}
			})
		}
		senders.Wait()
		if !send(false).Reused {
			t.Error("a request that was sent alone opened a connection, want the idle one")
		}
		send(true) // dials although a connection is idle
	})
}

// Each response waits for the next request, so a new connection is always waiting at first.
func TestOverlappingRequestsToAConcurrentServerReuseConnections(t *testing.T) {
	eachScheme(t, func(t *testing.T, serve func(func(*peer)) func(bool) Result) {
		arrived := make(chan chan struct{})
		send := serve(func(p *peer) {
			for p.request() {
				respond := make(chan struct{})
				arrived <- respond
				<-respond
				p.say(noContent)
			}
		})
		results := make(chan Result)
		start := func() chan struct{} {
			go func() { results <- send(false) }()
			return <-arrived
		}
		older := start()
		for range 100 { // a pause of the process can spoil a trial
			newer := start()
			close(older)
			<-results
			older = newer
		}
		close(older)
		if !(<-results).Reused {
			t.Error("the last request opened a connection, want a kept one")
		}
	})
}
