package egress

import (
	"crypto/tls"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/testkit"
)

func postResending(t *testing.T, c *Client, url string) Result {
	t.Helper()
	return c.Do(t.Context(), &Request{Target: target(t, c, url), Body: []byte("{}"), Timeout: patience, ConnectTimeout: patience, ResendOnIdleClose: true})
}

func TestResendOnIdleClose(t *testing.T) {
	hangUp := func(*peer) {}
	for name, tc := range map[string]struct {
		end      func(*peer) // runs before the close that follows the second request
		failures int32
		requests int32
		code     surehook.Code
	}{
		"close":                    {hangUp, 1, 3, surehook.OK},
		"reset":                    {(*peer).reset, 1, 3, surehook.OK},
		"the new connection fails": {hangUp, 9, 3, surehook.Connect},
		"part of a response":       {func(p *peer) { p.say("HT") }, 1, 2, surehook.Connect},
		"an interim response":      {func(p *peer) { p.say("HTTP/1.1 100 Continue\r\n\r\n") }, 1, 2, surehook.Connect},
	} {
		t.Run(name, func(t *testing.T) {
			var requests atomic.Int32
			rc := newReceiver(t, nil, func(p *peer) {
				for p.request() {
					if n := requests.Add(1); n > 1 && n <= 1+tc.failures {
						tc.end(p)
						return
					}
					p.say(noContent)
				}
			})
			c := withStoppedClock(newClient(t, Config{AllowNetworks: loopback, MaxConnsPerHost: 1}))
			want(t, postResending(t, c, rc.url()), "", "")
			want(t, postResending(t, c, rc.url()), tc.code, "")
			if n := requests.Load(); n != tc.requests {
				t.Errorf("%d requests, want %d", n, tc.requests)
			}
		})
	}
}

func TestLateCloseIsNotResent(t *testing.T) {
	var k clock
	var requests atomic.Int32
	rc := newReceiver(t, nil, func(p *peer) {
		p.request()
		requests.Add(1)
		p.say(noContent)
		p.request()
		requests.Add(1)
	})
	c := local(t)
	c.now = k.stepping(idleCloseWindow)
	want(t, postResending(t, c, rc.url()), "", "")
	res := c.Do(t.Context(), &Request{Target: target(t, c, rc.url()), Timeout: 10 * patience, ResendOnIdleClose: true})
	want(t, res, surehook.Connect, "closed the connection")
	if !res.Reused || requests.Load() != 2 {
		t.Errorf("%d requests, %+v", requests.Load(), res)
	}
}

// stepping returns a clock that advances by step whenever it is read.
func (k *clock) stepping(step time.Duration) func() time.Time {
	return func() time.Time {
		k.advance(step)
		return k.now()
	}
}

func TestCloseOfANewConnectionIsNotResent(t *testing.T) {
	rc := newReceiver(t, nil, func(p *peer) { p.request() })
	want(t, postResending(t, local(t), rc.url()), surehook.Connect, "closed the connection")
	if n := rc.conns.Load(); n != 1 {
		t.Errorf("%d connections", n)
	}
}

// inParallel sends n requests at once and fails the test unless all succeed.
func inParallel(t *testing.T, n int, send func() Result) {
	t.Helper()
	var wg sync.WaitGroup
	for range n {
		wg.Go(func() {
			if res := send(); res.Code != surehook.OK {
				t.Errorf("%s: %s", res.Code, res.Err)
			}
		})
	}
	wg.Wait()
}

// barrier holds its callers until size of them have arrived, again and again.
type barrier struct {
	size    int
	mu      sync.Mutex
	waiting int
	open    chan struct{}
}

func (b *barrier) wait(giveUp <-chan struct{}) {
	b.mu.Lock()
	if b.waiting == 0 {
		b.open = make(chan struct{})
	}
	open := b.open
	b.waiting = (b.waiting + 1) % b.size
	if b.waiting == 0 {
		close(open)
	}
	b.mu.Unlock()
	select {
	case <-open:
	case <-giveUp:
	}
}

// The other idle connections are about to be closed too, so the resend must not take one.
func TestResendSkipsOtherIdleConnections(t *testing.T) {
	const idle = 3
	together := &barrier{size: idle}
	rc := newReceiver(t, nil, func(p *peer) {
		p.request()
		if p.nr <= idle {
			together.wait(p.rc.gone)
		}
		p.say(noContent)
		p.request()
	})
	c := withStoppedClock(newClient(t, Config{AllowNetworks: loopback, MaxConnsPerHost: idle}))
	inParallel(t, idle, func() Result { return post(t, c, rc.url(), "{}") })
	want(t, postResending(t, c, rc.url()), "", "")
	if n := len(rc.requests()); n != idle+2 {
		t.Errorf("%d requests", n)
	}
}

func TestResendOnIdleCloseOverHTTP2(t *testing.T) {
	var requests atomic.Int32
	_, c := scriptedH2(t, func(x h2Exchange) {
		if requests.Add(1)%2 == 0 {
			x.peer.reset()
			return
		}
		x.headers(true, "204")
	})
	c = withStoppedClock(c)
	want(t, post(t, c, hooks, "{}"), "", "")
	want(t, postResending(t, c, hooks), "", "")
	want(t, post(t, c, hooks, "{}"), surehook.Connect, "")
	if n := requests.Load(); n != 4 {
		t.Errorf("%d requests", n)
	}
}

func TestManyInterimResponses(t *testing.T) {
	const interim = 500
	rc := newReceiver(t, nil, answering(strings.Repeat("HTTP/1.1 102 Processing\r\n\r\n", interim)+noContent))
	want(t, post(t, local(t), rc.url(), "{}"), "", "")
	_, c := scriptedH2(t, func(x h2Exchange) {
		for range interim {
			x.headers(false, "102")
		}
		x.headers(true, "204")
	})
	want(t, post(t, c, hooks, "{}"), "", "")
}

func TestLargeBurstsReuseConnectionsAndResumeSessions(t *testing.T) {
	burst := testkit.RaceSize(t, 100, 2000)
	if runtime.GOOS != "linux" {
		burst = 100 // macOS resets connections beyond its listen backlog of 128
	}
	together := &barrier{size: burst}
	var handshakes, resumed atomic.Int32
	ca := newAuthority(t)
	conf := ca.serverConfig(t, "hooks.example.com")
	conf.CurvePreferences = []tls.CurveID{tls.X25519}
	conf.VerifyConnection = func(state tls.ConnectionState) error {
		handshakes.Add(1)
		if state.DidResume {
			resumed.Add(1)
		}
		return nil
	}
	cfg := Config{RootCAs: ca.pool, DNSCache: time.Hour, IdleTimeout: time.Hour, MaxConnsPerHost: burst, MaxIdlePerHost: burst, MaxIdle: burst}
	_, c := secured(t, conf, cfg, func(p *peer) {
		for p.request() {
			if p.nr > 1 {
				together.wait(p.rc.gone)
				p.say(noContent)
				continue
			}
			p.say("HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
		}
	})
	want(t, post(t, c, hooks, "{}"), "", "")
	request := &Request{Target: target(t, c, hooks), Timeout: 2 * patience, ConnectTimeout: 2 * patience}
	for range 3 {
		inParallel(t, burst, func() Result { return c.Do(t.Context(), request) })
	}
	if int(handshakes.Load()) != burst+1 || int(resumed.Load()) != burst {
		t.Errorf("%d handshakes, %d resumed", handshakes.Load(), resumed.Load())
	}
}
