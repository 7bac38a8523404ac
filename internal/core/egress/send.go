package egress

import (
	"context"
	"errors"
	"io"
	"net/netip"
	"syscall"
	"time"

	"github.com/surehook/surehook/internal/core/system/socket"
)

// idleCloseWindow is how soon after the request a connection must end to count as
// closed for being idle. Such a close is already on its way when the request is
// written, so it arrives within one round trip.
const idleCloseWindow = time.Second

// send sends the request, and once more on a new connection if the first connection
// failed before the receiver could process it. An error means that there was no response.
func (c *Client) send(ctx context.Context, a *attempt, ans *answer) error {
	err := c.sendOnce(ctx, a, a.connRequest(ans))
	if err == nil {
		return nil
	}
	if !a.mayResend(err) {
		return err
	}
	r := a.connRequest(ans)
	r.fresh = true
	return c.sendOnce(ctx, a, r)
}

func (a *attempt) connRequest(ans *answer) *connRequest {
	return &connRequest{key: a.poolKey(), ans: ans, avoid: a.avoid, deadline: a.deadline, mayHang: a.req.MayHang}
}

func (a *attempt) mayResend(err error) bool {
	if errors.Is(err, errUnprocessed) {
		return true
	}
	return a.req.ResendOnIdleClose && a.metIdleClose(err)
}

// metIdleClose reports whether err looks like the receiver's idle timeout.
func (a *attempt) metIdleClose(err error) bool {
	if !a.res.Reused {
		return false
	}
	return a.closedSilently(err) && a.res.Phases.Wait < idleCloseWindow
}

// closedSilently reports whether the receiver ended the connection before any byte of a response.
func (a *attempt) closedSilently(err error) bool {
	if !a.silent {
		return false
	}
	for _, closed := range []error{io.EOF, io.ErrUnexpectedEOF, syscall.ECONNRESET, syscall.ECONNABORTED, syscall.EPIPE} {
		if socket.Is(err, closed) {
			return true
		}
	}
	return false
}

// sendOnce sends the request on one connection. An error means that there was no response.
func (c *Client) sendOnce(ctx context.Context, a *attempt, r *connRequest) error {
	a.res.Reused = false
	a.silent = false
	a.noALPN = false
	a.peer = netip.Addr{}
	cn, err := c.connection(ctx, a, r)
	if err != nil {
		return err
	}
	a.res.Remote = cn.remote
	a.peer = cn.remote.Addr()
	a.noALPN = cn.noALPN
	var reusable bool
	if cn.h2 != nil {
		reusable, err = c.exchangeHTTP2(ctx, a, cn)
	} else {
		stop := context.AfterFunc(ctx, cn.abort)
		reusable, err = c.exchange(ctx, a, cn)
		// If abort has started, it could overwrite the next request's deadline.
		reusable = stop() && reusable
	}
	if err != nil {
		c.dropIdleAfterTimeout(a, cn)
	}
	end := c.now()
	cn.trial = trialAfter(end.Sub(a.start), a.deadline.Sub(end))
	c.pool.put(cn, reusable)
	return err
}

// dropIdleAfterTimeout closes the origin's older idle connections if a reused one timed
// out. A gateway that dropped it silently has also dropped those, and each would
// cost another attempt.
func (c *Client) dropIdleAfterTimeout(a *attempt, cn *conn) {
	if a.res.Reused && !c.now().Before(a.deadline) {
		c.pool.dropIdleSince(cn.host, a.start)
	}
}

// usable reports whether an idle connection can carry a request.
func (c *conn) usable(deadline time.Time) bool {
	if c.h2 != nil {
		return c.h2.client.Available() > 0
	}
	return c.quiet(deadline)
}
