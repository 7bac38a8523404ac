package api

import (
	"context"
	"net"
	"net/http"
	"sync/atomic"

	"github.com/surehook/surehook/internal/core/system/socket"
)

// While a handler runs, net/http keeps a one-byte read pending on the connection,
// to cancel the request's context if the client disconnects. That read and its
// cancellation are a large part of the cost of a short request. Publishing gains
// nothing from them, because a commit is never canceled. The types in this file
// let a handler turn that read off. They never inspect or change any data.

// Listener wraps the connections of a TCP listener. Use it together with ConnContext
// and ConnState. Without them the API behaves the same, but publishing is slower.
func Listener(l net.Listener) net.Listener { return listener{l} }

type listener struct{ net.Listener }

func (l listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if tcp, ok := c.(*net.TCPConn); ok {
		return &conn{Conn: socket.New(tcp)}, nil
	}
	return c, err
}

type conn struct {
	*socket.Conn
	ignoreDisconnect atomic.Bool
}

// Read returns no data and no error to net/http's disconnect check, which then ends.
func (c *conn) Read(p []byte) (int, error) {
	if len(p) == 1 && c.ignoreDisconnect.CompareAndSwap(true, false) {
		return 0, nil
	}
	return c.Conn.Read(p)
}

type connKey struct{}

// ConnContext is the http.Server hook that gives handlers access to a Listener's connection.
func ConnContext(ctx context.Context, c net.Conn) context.Context {
	if wrapped, ok := c.(*conn); ok {
		return context.WithValue(ctx, connKey{}, wrapped)
	}
	return ctx
}

// ConnState is the http.Server hook that restores the disconnect check for the next request.
// A handler cannot do that: on a busy machine, the check may start after it has returned.
func ConnState(c net.Conn, state http.ConnState) {
	if state != http.StateIdle {
		return
	}
	if wrapped, ok := c.(*conn); ok {
		wrapped.ignoreDisconnect.Store(false)
	}
}

// connOf returns the request's connection, if it came from a Listener.
func connOf(r *http.Request) (*conn, bool) {
	c, ok := r.Context().Value(connKey{}).(*conn)
	return c, ok
}
