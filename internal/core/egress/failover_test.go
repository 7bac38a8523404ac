package egress

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
)

const otherPub4 = "93.184.215.15"

// node is one address of a host. It responds with status, or not at all if that is 0.
type node struct {
	status atomic.Int32
	hung   chan struct{} // receives when a request gets no response
	addr   netip.AddrPort
}

func newNode(t *testing.T, ca *authority, h2 bool) *node {
	t.Helper()
	n := &node{hung: make(chan struct{}, 1)}
	n.status.Store(http.StatusOK)
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if status := n.status.Load(); status != 0 {
			w.WriteHeader(int(status))
			return
		}
		n.hung <- struct{}{}
		<-r.Context().Done()
	}))
	s.TLS = ca.serverConfig(t, hooksHost)
	if h2 {
		refuseHTTP1(s)
	}
	s.StartTLS()
	t.Cleanup(s.Close)
	n.addr = netip.MustParseAddrPort(s.Listener.Addr().String())
	return n
}

// twoNodes returns a client with an open connection to the first node.
func twoNodes(t *testing.T, h2 bool) (c *Client, first, second *node) {
	t.Helper()
	ca := newAuthority(t)
	first = newNode(t, ca, h2)
	second = newNode(t, ca, h2)
	names := resolving(hooksHost, pub4)
	c, _ = routed(t, Config{Resolver: names, RootCAs: ca.pool}, map[string]netip.AddrPort{pub4: first.addr, otherPub4: second.addr})
	want(t, post(t, c, hooks, ""), "", "")
	names.set(hooksHost, pub4, otherPub4)
	return c, first, second
}

func TestTheNextAttemptPrefersAnotherAddress(t *testing.T) {
	for _, h2 := range []bool{false, true} {
		for _, status := range []int32{502, 503, 504} {
			c, first, second := twoNodes(t, h2)
			first.status.Store(status)
			want(t, post(t, c, hooks, ""), surehook.Status5xx, "")
			for range 3 {
				want(t, post(t, c, hooks, ""), "", "")
			}
			first.status.Store(http.StatusOK)
			second.status.Store(status)
			want(t, post(t, c, hooks, ""), surehook.Status5xx, "")
			res := post(t, c, hooks, "")
			if res.Code != "" || res.Remote.Addr().String() != pub4 {
				t.Errorf("HTTP/2 %t, %d: got %+v, want a success at the first node", h2, status, res)
			}
			// An HTTP/2 connection is closed if a failure arrives before the upload is known to be complete.
			if !h2 && !res.Reused {
				t.Errorf("%d: got %+v, want the first node's open connection", status, res)
			}
		}
	}
}

func TestARetryHoursAfterATimeoutPrefersAnotherAddress(t *testing.T) {
	for _, h2 := range []bool{false, true} {
		c, first, _ := twoNodes(t, h2)
		first.status.Store(0)
		ctx, cancel := context.WithCancelCause(t.Context())
		go func() {
			<-first.hung
			cancel(context.DeadlineExceeded)
		}()
		want(t, c.Do(ctx, &Request{Target: target(t, c, hooks), Timeout: patience}), surehook.Timeout, "")
		var k clock
		c.now = k.now
		k.advance(10 * time.Hour)
		want(t, post(t, c, hooks, ""), "", "")
	}
}

func TestAFailedAddressIsUsedIfNoOtherConnects(t *testing.T) {
	ca := newAuthority(t)
	only := newNode(t, ca, false)
	names := resolving(hooksHost, pub4, pub6, "2606:4700::1", "2606:4700::2", "2606:4700::3", "2606:4700::4")
	c, _ := routed(t, Config{Resolver: names, RootCAs: ca.pool}, map[string]netip.AddrPort{pub4: only.addr})
	withStoppedClock(c)
	only.status.Store(http.StatusServiceUnavailable)
	for range 2 {
		want(t, post(t, c, hooks, ""), surehook.Status5xx, "")
	}
	only.status.Store(http.StatusOK)
	if res := post(t, c, hooks, ""); res.Code != "" || !res.Reused {
		t.Errorf("got %+v, want a success without another dial", res)
	}
}
