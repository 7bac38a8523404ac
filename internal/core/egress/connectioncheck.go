package egress

import (
	"context"
	"crypto/tls"
	"net/netip"
	"slices"
	"sync"
	"syscall"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/system/socket"
)

const (
	maxCheckedAddresses = 32
	// lateAlertWait ends awaitLateAlert if a receiver keeps the connection open.
	lateAlertWait = 5 * time.Second
)

// ConnectionCheck is the result of connecting to one address.
type ConnectionCheck struct {
	Address    netip.Addr // invalid if the host did not resolve, or an HTTP proxy chose it
	Code       surehook.Code
	Err        string // as in Result
	TLSVersion string // of a completed handshake
	NoRoute    bool   // this machine cannot reach the address's network, as without IPv6
}

// CheckConnections opens and closes a new connection to each address of a request's target, as
// Do would open it. It sends no request. It returns at least one result, and the number of
// addresses beyond its limit. r.Timeout is required.
func (c *Client) CheckConnections(ctx context.Context, r *Request) (checks []ConnectionCheck, unchecked int) {
	a := &attempt{req: r, start: c.now(), now: c.now, phase: "resolving", checkOnly: true}
	a.deadline = a.start.Add(r.Timeout)
	ans, err := c.resolve(ctx, r.Target, a.start, a.until(a.start))
	if err != nil && !c.leaveToProxy(ctx, a, err) {
		return []ConnectionCheck{c.failedCheck(ctx, a, err)}, 0
	}
	if c.proxy != nil {
		return []ConnectionCheck{c.checkConnection(ctx, *a, ans)}, 0
	}
	checks = make([]ConnectionCheck, min(len(ans.addrs), maxCheckedAddresses))
	var running sync.WaitGroup
	for i := range checks {
		running.Go(func() {
			checks[i] = c.checkConnection(ctx, *a, &answer{addrs: ans.addrs[i : i+1]})
			checks[i].Address = ans.addrs[i]
		})
	}
	running.Wait()
	slices.SortFunc(checks, func(x, y ConnectionCheck) int { return x.Address.Compare(y.Address) })
	return checks, len(ans.addrs) - len(checks)
}

func (c *Client) checkConnection(ctx context.Context, a attempt, ans *answer) ConnectionCheck {
	cn, err := c.connection(ctx, &a, a.connRequest(ans))
	if isALPNAlert(err) {
		a.offerHTTP2 = true
		cn, err = c.connection(ctx, &a, a.connRequest(ans))
	}
	if err != nil {
		return c.failedCheck(ctx, &a, err)
	}
	defer c.pool.put(cn, false)
	tc, secured := cn.nc.(*tls.Conn)
	if !secured || a.req.Target.scheme != "https" { // an https proxy also uses TLS
		return ConnectionCheck{}
	}
	defer context.AfterFunc(ctx, cn.abort)()
	if err := c.awaitLateAlert(tc); err != nil {
		return c.failedCheck(ctx, &a, err)
	}
	return ConnectionCheck{TLSVersion: tls.VersionName(tc.ConnectionState().Version)}
}

// awaitLateAlert closes the connection and returns the receiver's alert, if any. TLS 1.3 refuses
// a client certificate only after the client has finished its handshake.
func (c *Client) awaitLateAlert(tc *tls.Conn) error {
	if tc.ConnectionState().Version < tls.VersionTLS13 {
		return nil
	}
	_ = tc.CloseWrite() // this fails if the receiver has closed, and only the read returns its reason
	_ = tc.SetReadDeadline(c.now().Add(lateAlertWait))
	_, err := tc.Read(make([]byte, 1))
	if err != nil && isTLSError(err) {
		return err
	}
	return nil
}

func (c *Client) failedCheck(ctx context.Context, a *attempt, err error) ConnectionCheck {
	c.fail(ctx, a, err)
	noRoute := slices.ContainsFunc([]error{syscall.ENETUNREACH, syscall.EADDRNOTAVAIL, syscall.EAFNOSUPPORT},
		func(cause error) bool { return socket.Is(err, cause) })
	return ConnectionCheck{Code: a.res.Code, Err: a.res.Err, NoRoute: noRoute}
}
