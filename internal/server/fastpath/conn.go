package fastpath

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/http"
	"net/url"
	"os"
	"runtime/debug"
	"slices"
	"time"
)

const (
	// arrivalTime is how long a request may take to arrive. net/http gets slower
	// requests and applies its own timeouts.
	arrivalTime = 250 * time.Millisecond
	// watchAfter is how long a handler runs before a disconnect can cancel it.
	watchAfter = 100 * time.Millisecond
)

// expired is a deadline that interrupts a read.
var expired = time.Unix(1, 0)

type conn struct {
	server *Server
	nc     net.Conn
	buf    []byte // read but not yet served
	reused bool

	template *http.Request
	request  request
	response response

	watcher *time.Timer
	watched chan []byte // bytes that the watcher read
}

// serve serves requests and reports whether net/http should continue.
func (c *conn) serve() (handOver bool) {
	s := c.server
	ctx, cancel := context.WithCancel(s.closed)
	defer cancel()
	defer context.AfterFunc(s.draining, func() { _ = c.nc.SetReadDeadline(expired) })()
	defer context.AfterFunc(s.closed, func() { _ = c.nc.Close() })()
	defer func() {
		if v := recover(); v != nil {
			s.std.ErrorLog.Printf("http: panic serving %v: %v\n%s", c.nc.RemoteAddr(), v, debug.Stack())
		}
	}()
	c.template = (&http.Request{Method: http.MethodPost, URL: &url.URL{Path: s.path}, RequestURI: s.path,
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, RemoteAddr: c.nc.RemoteAddr().String()}).WithContext(ctx)
	c.watcher = time.AfterFunc(time.Hour, func() { c.watch(cancel) })
	defer c.watcher.Stop()
	for ; !c.reused || c.awaitNext(); c.reused = true {
		size, ok := c.readRequest()
		if !ok {
			return c.nc.SetDeadline(time.Time{}) == nil
		}
		if !c.respond(size) {
			break
		}
	}
	return false
}

func (c *conn) fill() bool {
	n, _ := c.nc.Read(c.buf[len(c.buf):cap(c.buf)]) // net/http sees a lasting error again
	c.buf = c.buf[:len(c.buf)+n]
	return n > 0
}

func (c *conn) discard(n int) { c.buf = c.buf[:copy(c.buf, c.buf[n:])] }

// awaitNext waits for the start of another request. Like net/http, it skips line
// endings among the first four bytes, which some clients send after a POST.
func (c *conn) awaitNext() bool {
	const start = 4
	_ = c.nc.SetReadDeadline(time.Now().Add(c.server.std.IdleTimeout))
	for len(c.buf) < start {
		if c.server.draining.Err() != nil || !c.fill() {
			return false
		}
	}
	c.discard(start - len(bytes.TrimLeft(c.buf[:start], "\r\n")))
	return true
}

// readRequest reads until buf starts with a whole request that qualifies for the
// fast path, and returns its size.
func (c *conn) readRequest() (size int, ok bool) {
	var deadline time.Time
	for {
		if len(c.buf) >= size {
			if size, ok = c.request.parse(c.buf, c.server.requestLine, c.template); !ok || size <= len(c.buf) {
				return size, ok
			}
			c.buf = slices.Grow(c.buf, size-len(c.buf))
		}
		if deadline.IsZero() {
			deadline = time.Now().Add(arrivalTime)
			_ = c.nc.SetReadDeadline(deadline)
		}
		if !c.fill() {
			return 0, false
		}
	}
}

// respond serves the parsed request and reports whether to keep the connection.
func (c *conn) respond(size int) bool {
	s := c.server
	_ = c.nc.SetDeadline(time.Now().Add(s.std.WriteTimeout))
	c.response.reset()
	c.watcher.Reset(watchAfter)
	s.handler.ServeHTTP(&c.response, &c.request.Request)
	c.discard(size)
	if !c.watcher.Stop() {
		_ = c.nc.SetReadDeadline(expired)
		c.buf = append(c.buf, <-c.watched...)
	}
	if s.draining.Err() != nil {
		c.response.header.Set("Connection", "close")
	}
	_, err := c.nc.Write(c.response.encode(time.Now()))
	return err == nil && !slices.Contains(c.response.header["Connection"], "close")
}

// watch cancels a slow handler if the client disconnects.
func (c *conn) watch(cancel context.CancelFunc) {
	b := make([]byte, 1)
	n, err := c.nc.Read(b)
	if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		cancel()
	}
	c.watched <- b[:n]
}
