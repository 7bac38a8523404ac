package egress

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	copyLimit       = 16 << 10               // bodies up to this join the head in one write
	bodyGrace       = 250 * time.Millisecond // for the body of an answer that's already decided
	bodyMargin      = 16 << 10               // wire bytes allowed beyond the body limit: chunk framing
	maxPooledBuffer = 128 << 10
	readerBytes     = 1 << 10
)

var errHeadTooBig = errors.New("the response headers are too large")

// limitReader fails once n bytes have been read.
type limitReader struct {
	r io.Reader
	n int64
}

func (l *limitReader) Read(p []byte) (int, error) {
	if l.n <= 0 {
		return 0, errHeadTooBig
	}
	if int64(len(p)) > l.n {
		p = p[:l.n]
	}
	n, err := l.r.Read(p)
	l.n -= int64(n)
	return n, err
}

var buffers = sync.Pool{New: func() any { b := make([]byte, 0, 4<<10); return &b }}

// getBuffer returns an empty buffer from the pool.
func getBuffer() *[]byte {
	b := buffers.Get().(*[]byte)
	*b = (*b)[:0]
	return b
}

func putBuffer(b *[]byte) {
	if cap(*b) <= maxPooledBuffer {
		buffers.Put(b)
	}
}

// newH1 wraps a fresh connection.
func (c *conn) newH1() {
	c.lim.r = c.nc
	c.br = bufio.NewReaderSize(&c.lim, readerBytes)
	c.watch()
}

// quiet reports whether an idle connection has neither ended nor said anything
// since its last answer, and sets its next deadline. Nothing of this waits.
func (c *conn) quiet(deadline time.Time) bool {
	_ = c.tcp.SetDeadline(deadline)
	if !c.alive() {
		return false
	}
	if c.nc == net.Conn(&c.socket) {
		return true
	}
	// A closing alert may have come in one piece with the last answer.
	c.socket.paused, c.lim.n = true, 1
	_, err := c.br.Peek(1)
	c.socket.paused = false
	return errors.Is(err, os.ErrDeadlineExceeded)
}

// pausableConn is the socket below TLS. While it is paused, reads time out at
// once, so TLS processes only the records that it has buffered. This is cheaper
// than moving the read deadline twice.
type pausableConn struct {
	net.Conn
	paused bool
}

func (c *pausableConn) Read(p []byte) (int, error) {
	if c.paused {
		return 0, os.ErrDeadlineExceeded
	}
	return c.Conn.Read(p)
}

// renegotiated reports whether the connection has used its one TLS renegotiation.
// Some receivers renegotiate for every request, so it must not be reused.
func (c *conn) renegotiated() bool {
	return c.tls12 != nil && !bytes.Equal(c.handshakeID, c.tls12.ConnectionState().TLSUnique)
}

// writeResult is the end of writing a request.
type writeResult struct {
	at  time.Time
	err error
}

// write sends a small request in one piece. A large body is written in the
// background, without a copy, so that an early response can be read. In that
// case the result arrives on the channel.
func (c *Client) write(cn *conn, r *Request) (writeResult, <-chan writeResult) {
	buf, body := getBuffer(), r.payload()
	*buf = appendHead(*buf, r)
	if len(body) <= copyLimit {
		*buf = append(*buf, body...)
	}
	_, err := cn.nc.Write(*buf)
	putBuffer(buf)
	if err != nil || len(body) <= copyLimit {
		return writeResult{c.now(), err}, nil
	}
	upload := make(chan writeResult, 1)
	go func() {
		_, err := cn.nc.Write(body)
		upload <- writeResult{c.now(), err}
	}()
	return writeResult{}, upload
}

func (r *Request) method() string {
	if r.Get {
		return http.MethodGet
	}
	return cmp.Or(r.Method, http.MethodPost)
}

func appendHead(b []byte, r *Request) []byte {
	if method := r.method(); method != http.MethodPost {
		b = append(b, method...)
		b = append(b, r.Target.head[len(http.MethodPost):]...)
	} else {
		b = append(b, r.Target.head...)
	}
	for i := range r.Header {
		f := &r.Header[i]
		if ReservedHeader(f.Name) {
			continue
		}
		b = append(b, f.Name...)
		b = append(b, ": "...)
		b = append(b, f.Value...)
		b = append(b, "\r\n"...)
	}
	if r.Get {
		return append(b, "\r\n"...)
	}
	b = append(b, "Content-Length: "...)
	b = strconv.AppendInt(b, int64(len(r.Body)), 10)
	return append(b, "\r\n\r\n"...)
}

// exchange performs one request over HTTP/1.1 and reports whether the connection
// can serve another. An error means that there was no response.
func (c *Client) exchange(ctx context.Context, a *attempt, cn *conn) (reusable bool, err error) {
	start := c.now()
	written, upload := c.write(cn, a.req)

	cn.lim.n = c.maxHeader
	a.phase = "waiting for the response"
	_, err = cn.br.Peek(1)
	firstByte, silent := c.now(), err != nil
	a.silent = silent
	var head responseHead
	if !silent {
		a.phase = "reading the response"
		head, err = readHead(cn.br)
	}
	if err == nil {
		a.answered(&head)
		cn.keep = head.idleFor
		c.readBody(ctx, a, cn, &head)
	}
	if upload != nil {
		// A receiver that responds with 2xx first may still read the body.
		if err != nil || !head.success() {
			_ = cn.tcp.SetWriteDeadline(longAgo)
		}
		written = <-upload
	}
	ph := &a.res.Phases
	ph.Write = min(written.at.Sub(start), firstByte.Sub(start))
	ph.Wait = firstByte.Sub(start) - ph.Write
	if silent && written.err != nil {
		a.phase = "sending"
		if errors.Is(err, io.EOF) && !errors.Is(written.err, os.ErrDeadlineExceeded) {
			err = written.err
		}
	}
	if err != nil {
		return false, err
	}
	ph.Read = c.now().Sub(firstByte)
	return written.err == nil && !a.res.Truncated && head.reusable() && cn.br.Buffered() == 0 && !cn.renegotiated(), nil
}

// keepAlive returns how long an idle connection is worth trying, if the
// receiver says when it closes it: a second less, so that a request doesn't
// meet the close on its way.
func keepAlive(v string) time.Duration {
	for part := range strings.SplitSeq(v, ",") {
		if s, ok := strings.CutPrefix(strings.TrimSpace(part), "timeout="); ok {
			if n, err := strconv.Atoi(s); err == nil && n > 0 && n < 3600 {
				return max(time.Duration(n)*time.Second-time.Second, 500*time.Millisecond)
			}
		}
	}
	return 0
}

// waits reports whether an answer's body is what was asked for. Otherwise the
// outcome is decided already, so the body gets little time.
func (a *attempt) waits(head *responseHead) bool { return a.req.Answer && head.success() }

// readBody takes the excerpt. The attempt fails if the caller needs the body and
// it does not arrive in time.
func (c *Client) readBody(ctx context.Context, a *attempt, cn *conn, head *responseHead) {
	sized := head.hasLength && !head.chunked && !head.unframed
	if head.bodyless() || sized && head.length == 0 {
		return
	}
	waits := a.waits(head)
	if !waits && (!sized || head.length > int64(cn.br.Buffered())) {
		limit := c.now().Add(bodyGrace)
		if limit.Before(a.deadline) {
			_ = cn.tcp.SetReadDeadline(limit)
			if ctx.Err() != nil {
				cn.abort()
			}
		}
	}
	cn.lim.n = c.bodyLimit(a.req) + bodyMargin
	var err error
	a.res.Body, a.res.Truncated, err = head.readExcerpt(cn.br, c.bodyLimit(a.req))
	if waits && (ctx.Err() != nil || errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded)) {
		a.phase = "reading the response"
		c.fail(ctx, a, err)
	}
}

// excerpt reads at most limit bytes and reports whether there was more, or
// might have been, and what reading ended with.
func excerpt(r io.Reader, limit int64) ([]byte, bool, error) {
	bp := buffers.Get().(*[]byte)
	defer buffers.Put(bp)
	if int64(cap(*bp)) < limit+1 {
		*bp = make([]byte, 0, limit+1)
	}
	buf := (*bp)[:limit+1]
	n := 0
	for {
		m, err := r.Read(buf[n:])
		n += m
		if err == nil && n < len(buf) {
			continue
		}
		cut := err != io.EOF || n == len(buf)
		n = min(n, int(limit))
		if n == 0 {
			return nil, cut, err
		}
		return append([]byte(nil), buf[:n]...), cut, err
	}
}
