package egress

import (
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
)

const (
	alpnHTTP1 = "http/1.1"
	alpnHTTP2 = "h2"

	alertNoApplicationProtocol tls.AlertError = 120
)

// negotiate sends the request over HTTP/1.1, or over HTTP/2 if the origin refuses
// HTTP/1.1. An error means that there was no response.
func (c *Client) negotiate(ctx context.Context, a *attempt, ans *answer) error {
	origin := a.req.Target.key
	a.offerHTTP2 = c.http2.has(origin, a.start)
	err := c.send(ctx, a, ans)
	switch {
	case errors.Is(err, errHTTP1Required):
		c.http2.remove(origin)
	case c.needsHTTP2(ctx, a, ans, err):
		c.http2.add(origin, c.now())
	default:
		return err
	}
	a.offerHTTP2 = !a.offerHTTP2
	a.res = Result{Phases: a.res.Phases}
	return c.send(ctx, a, ans)
}

// needsHTTP2 reports whether the latest send failed because the origin speaks only
// HTTP/2. If so, the receiver has not processed the request.
func (c *Client) needsHTTP2(ctx context.Context, a *attempt, ans *answer, err error) bool {
	switch {
	case a.offerHTTP2, a.req.Target.scheme != "https":
		return false
	case err == nil:
		return refusesHTTP1(&a.res) && c.selectsHTTP2(ctx, a, ans)
	case isALPNAlert(err):
		return true
	case !a.ignoredHTTP1(err):
		return false
	case c.http2.has(a.req.Target.key, c.now()):
		return true // a concurrent attempt has already probed the origin
	}
	// A server that speaks both protocols may have processed the request and then failed.
	return c.selectsHTTP2(ctx, a, ans) && c.ignoresHTTP1(ctx, a, ans)
}

// refusesHTTP1 reports whether a response rejects the request's HTTP version.
func refusesHTTP1(res *Result) bool {
	switch res.Status {
	case http.StatusHTTPVersionNotSupported, http.StatusUpgradeRequired:
		return true
	case http.StatusForbidden:
		// Node's HTTP/2 server sends this before it reads the request.
		return res.Proto == protoHTTP10 && bytes.Contains(res.Body, []byte("ALPN Protocol"))
	}
	return false
}

func isALPNAlert(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	if !ok {
		return false
	}
	// crypto/tls does not export the type of a received alert.
	return op.Op == "remote error" && op.Err.Error() == alertNoApplicationProtocol.Error()
}

// ignoredHTTP1 reports whether the server neither selected HTTP/1.1 for a new
// connection nor responded in it.
func (a *attempt) ignoredHTTP1(err error) bool {
	if a.res.Reused || !a.noALPN {
		return false
	}
	return a.closedSilently(err) || errors.Is(err, errMalformed)
}

// probe returns an attempt with the same deadline whose result is separate from a's.
func (a *attempt) probe(r *Request) *attempt {
	return &attempt{req: r, start: a.start, deadline: a.deadline, now: a.now, avoid: a.avoid}
}

// selectsHTTP2 reports whether the origin selects HTTP/2 when it is offered. It sends
// no request, and leaves an HTTP/2 connection in the pool.
func (c *Client) selectsHTTP2(ctx context.Context, a *attempt, ans *answer) bool {
	probe := a.probe(a.req)
	probe.offerHTTP2 = true
	cn, err := c.connection(ctx, probe, probe.connRequest(ans))
	if err != nil {
		return false
	}
	selected := cn.h2 != nil
	c.pool.put(cn, selected)
	return selected
}

// ignoresHTTP1 reports whether the origin also ignores "OPTIONS *", which has no side
// effects and to which any HTTP/1.1 server responds with some status.
func (c *Client) ignoresHTTP1(ctx context.Context, a *attempt, ans *answer) bool {
	server := *a.req.Target
	server.head = "OPTIONS * HTTP/1.1\r\nHost: " + server.auth + "\r\n"
	probe := a.probe(&Request{Target: &server, TLS: a.req.TLS, ConnectTimeout: a.req.ConnectTimeout})
	r := probe.connRequest(ans)
	r.fresh = true
	err := c.sendOnce(ctx, probe, r)
	return probe.ignoredHTTP1(err)
}
