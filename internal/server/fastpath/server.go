// Package fastpath serves one POST route without the per-request goroutine,
// contexts and header copies of net/http's server.
//
// It never rejects a request. It serves only small, complete HTTP/1.1 requests
// whose syntax is unambiguous, and calls the server's ordinary handler. At the
// first other request, the connection and its unread bytes pass to net/http.
// It returns after several consecutive requests for the route.
//
// The route's handler must respond with a small body and a Content-Type, and must
// not keep the request after it returns. The request's context ends with the
// connection.
package fastpath

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
)

// returnAfter is the number of consecutive requests for the route after which a
// connection returns to the fast path. It spreads the cost of switching.
const returnAfter = 8

// streakKey is the context key of a connection's count of such requests.
type streakKey struct{}

// Server is an http.Server with a fast path.
type Server struct {
	std         *http.Server
	handler     http.Handler
	path        string
	requestLine []byte

	accepted chan accepted // connections and errors for std
	draining context.Context
	drain    context.CancelFunc
	closed   context.Context
	close    context.CancelFunc
	conns    sync.WaitGroup
	mu       sync.Mutex // orders conns.Go before the end of draining
}

type accepted struct {
	conn net.Conn
	err  error
}

// New adds a fast path for POST requests to path. std must have a Handler, an
// ErrorLog, an IdleTimeout and a WriteTimeout. New replaces its Handler and
// ConnContext.
func New(std *http.Server, path string) *Server {
	s := &Server{std: std, handler: std.Handler, path: path, requestLine: []byte("POST " + path + " HTTP/1.1\r\n"), accepted: make(chan accepted)}
	s.closed, s.close = context.WithCancel(context.Background())
	s.draining, s.drain = context.WithCancel(s.closed)
	std.Handler = http.HandlerFunc(s.serveStandard)
	std.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, streakKey{}, new(int))
	}
	return s
}

// Serve is like http.Server.Serve. It may be called once.
func (s *Server) Serve(l net.Listener) error {
	go s.acceptLoop(l)
	return s.std.Serve(listener{l, s})
}

func (s *Server) acceptLoop(l net.Listener) {
	for s.draining.Err() == nil {
		nc, err := l.Accept()
		if err != nil {
			s.pass(accepted{err: err}) // net/http backs off or stops
			continue
		}
		s.adopt(&conn{nc: nc})
	}
}

// adopt starts serving c on the fast path.
func (s *Server) adopt(c *conn) {
	c.server, c.buf, c.watched = s, append(make([]byte, 0, maxHead), c.buf...), make(chan []byte, 1)
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.draining.Err() != nil {
		_ = c.nc.Close()
		return
	}
	s.conns.Go(func() {
		if !c.serve() || !s.pass(accepted{conn: &replayConn{c.nc, c.buf}}) {
			_ = c.nc.Close()
		}
	})
}

// serveStandard handles a request that net/http read. It takes the connection
// back only if both the request and the response are known to be complete.
func (s *Server) serveStandard(w http.ResponseWriter, r *http.Request) {
	s.handler.ServeHTTP(w, r)
	streak := r.Context().Value(streakKey{}).(*int)
	if r.Method != http.MethodPost || r.RequestURI != s.path || r.Proto != "HTTP/1.1" || r.Close ||
		r.ContentLength <= 0 || r.ContentLength > maxBody || r.Header["Expect"] != nil {
		*streak = 0
		return
	}
	if *streak++; *streak < returnAfter || w.Header()["Content-Length"] == nil || w.Header()["Connection"] != nil {
		return
	}
	control := http.NewResponseController(w)
	if _, err := r.Body.Read(nil); err != io.EOF || r.Context().Err() != nil || control.Flush() != nil {
		return
	}
	if nc, rw, err := control.Hijack(); err == nil {
		replay := nc.(*replayConn)
		buffered, _ := rw.Peek(rw.Reader.Buffered()) // cannot fail
		s.adopt(&conn{nc: replay.Conn, buf: slices.Concat(buffered, replay.unread), reused: true})
	}
}

// pass reports whether net/http took a.
func (s *Server) pass(a accepted) bool {
	select {
	case s.accepted <- a:
		return true
	case <-s.draining.Done():
		return false
	}
}

// Shutdown is like http.Server.Shutdown.
func (s *Server) Shutdown(ctx context.Context) error {
	err := s.std.Shutdown(ctx)
	s.mu.Lock()
	s.drain()
	s.mu.Unlock()
	done := make(chan struct{})
	go func() {
		s.conns.Wait()
		close(done)
	}()
	select {
	case <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Close is like http.Server.Close.
func (s *Server) Close() error {
	defer s.close()
	return s.std.Close()
}

// listener gives net/http the connections that left the fast path.
type listener struct {
	net.Listener
	server *Server
}

func (l listener) Accept() (net.Conn, error) {
	select {
	case a := <-l.server.accepted:
		return a.conn, a.err
	case <-l.server.draining.Done():
		return nil, net.ErrClosed
	}
}

func (l listener) Close() error {
	l.server.drain()
	return l.Listener.Close()
}

// replayConn returns the bytes that the fast path read before any new ones.
type replayConn struct {
	net.Conn
	unread []byte
}

func (c *replayConn) Read(p []byte) (int, error) {
	if len(c.unread) == 0 {
		c.unread = nil
		return c.Conn.Read(p)
	}
	n := copy(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

// CloseWrite lets net/http deliver an error response before it closes.
func (c *replayConn) CloseWrite() error {
	if tcp, ok := c.Conn.(*net.TCPConn); ok {
		return tcp.CloseWrite()
	}
	return errors.ErrUnsupported
}
