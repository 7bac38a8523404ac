package egress

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// HTTP/2 error codes, from RFC 9113, section 7.
const (
	codeRefusedStream = 0x7
	codeHTTP1Required = 0xd
)

// http2Conn runs the standard library's HTTP/2 client on a connection that has
// already passed the guard, the proxy and the TLS handshake.
type http2Conn struct {
	net.Conn // TLS
	socket   net.Conn
	client   *http.ClientConn
	readErr  atomic.Pointer[error]
}

// Read keeps the error, because net/http replaces it if no request is in progress.
func (h *http2Conn) Read(p []byte) (int, error) {
	n, err := h.Conn.Read(p)
	if err != nil {
		failure := err
		h.readErr.CompareAndSwap(nil, &failure)
	}
	return n, err
}

// Write leaves it to Read to report a broken connection. The receiver may have sent a
// response or a TLS alert first, which net/http would discard after a failed write.
func (h *http2Conn) Write(p []byte) (int, error) {
	_, _ = h.Conn.Write(p)
	return len(p), nil
}

// Close skips the TLS alert, which would block on a peer that does not read.
func (h *http2Conn) Close() error { return h.socket.Close() }

func (c *Client) startHTTP2(ctx context.Context, cn *conn) error {
	h := &http2Conn{Conn: cn.nc, socket: cn.tcp}
	transport := &http.Transport{
		Protocols:              new(http.Protocols),
		DialContext:            func(context.Context, string, string) (net.Conn, error) { return h, nil },
		DisableCompression:     true,
		MaxResponseHeaderBytes: c.maxHeader,
		HTTP2: &http.HTTP2Config{
			// Tenants take turns on a connection, so their credentials must not share a
			// compression table. No field fits in one byte, and 0 selects the default.
			MaxEncoderHeaderTableSize: 1,
			MaxReadFrameSize:          16 << 10,
			MaxReceiveBufferPerStream: 2 * MaxLargeResponse,
		},
	}
	// h encrypts, so net/http must not. It dials nothing, so the address is not used.
	transport.Protocols.SetUnencryptedHTTP2(true)
	var err error
	h.client, err = transport.NewClientConn(ctx, "http", cn.remote.String())
	if err != nil {
		return fmt.Errorf("starting HTTP/2: %w", err)
	}
	_ = cn.tcp.SetDeadline(time.Time{}) // net/http keeps reading while the connection is idle
	cn.h2 = h
	return nil
}

// streamError matches the unexported stream error of net/http, whose As method
// fills in any struct with these fields.
type streamError struct {
	StreamID uint32
	Code     uint32
	Cause    error
}

func (e streamError) Error() string { return fmt.Sprintf("stream error: code %d", e.Code) }

// translate maps an error of net/http to the errors that this package acts on.
// net/http exports no values for them, so some are matched by text.
func (h *http2Conn) translate(err error) error {
	if stream, ok := errors.AsType[streamError](err); ok {
		switch stream.Code {
		case codeRefusedStream:
			return errUnprocessed
		case codeHTTP1Required:
			return errHTTP1Required
		}
	}
	switch text := err.Error(); {
	case strings.Contains(text, "HTTP_1_1_REQUIRED"):
		return errHTTP1Required
	case strings.Contains(text, "graceful shutdown GOAWAY"), strings.Contains(text, "client conn not usable"):
		return errUnprocessed
	case strings.Contains(text, "header list"):
		return errHeadTooBig
	}
	readErr := h.readErr.Load()
	if readErr == nil {
		return err
	}
	if errors.Is(*readErr, net.ErrClosed) {
		return err // this side closed the connection, because of err
	}
	return *readErr
}

// exchangeHTTP2 performs one request and reports whether the connection can serve
// another. An error means that there was no response.
func (c *Client) exchangeHTTP2(ctx context.Context, a *attempt, cn *conn) (reusable bool, err error) {
	reusable, err = c.roundTrip(ctx, a, cn)
	if !errors.Is(err, errUnprocessed) {
		return reusable, err
	}
	if cn.h2.client.Available() == 0 {
		return false, err
	}
	// nginx can refuse streams until its settings are acknowledged, which they now are.
	// It would refuse the first stream of a new connection too.
	return c.roundTrip(ctx, a, cn)
}

func (c *Client) roundTrip(ctx context.Context, a *attempt, cn *conn) (reusable bool, err error) {
	streamCtx, cancel := context.WithDeadline(ctx, a.deadline)
	defer cancel()
	stop := context.AfterFunc(streamCtx, cn.close) // cancelling alone does not end a blocked write
	defer func() { reusable = stop() && reusable }()

	body := &requestBody{reader: bytes.NewReader(a.req.payload())}
	defer body.detach()
	progress := &streamProgress{now: c.now, start: c.now(), written: make(chan struct{})}
	a.phase = "waiting for the response"
	resp, err := cn.h2.client.RoundTrip(newHTTP2Request(progress.trace(streamCtx), a.req, body))
	firstByte := progress.record(a)
	if err != nil {
		return false, cn.h2.translate(err)
	}
	head := headOf(resp)
	if head.status < 200 || head.status > 999 {
		cn.close()
		_ = resp.Body.Close()
		return false, errMalformed
	}
	a.answered(&head)
	if head.success() {
		progress.awaitUpload(streamCtx) // a receiver that responds first may still read the body
	}
	if !a.waits(&head) {
		defer time.AfterFunc(bodyGrace, cancel).Stop()
	}
	a.res.Body, a.res.Truncated, err = excerpt(resp.Body, c.bodyLimit(a.req))
	_ = resp.Body.Close()
	a.res.Phases.Read = c.now().Sub(firstByte)
	if a.waits(&head) && a.res.Truncated && streamCtx.Err() != nil {
		a.phase = "reading the response"
		c.fail(ctx, a, or(err, streamCtx.Err()))
	}
	return !a.res.Truncated && progress.uploaded(), nil
}

func newHTTP2Request(ctx context.Context, r *Request, body io.Reader) *http.Request {
	t := r.Target
	req := &http.Request{
		Method: r.method(),
		URL:    &url.URL{Scheme: t.scheme, Host: t.auth, Opaque: "//" + t.auth + t.path}, // Opaque is sent byte for byte
		Header: http.Header{"User-Agent": nil},                                           // suppresses the default
	}
	if size := len(r.payload()); size > 0 {
		req.ContentLength = int64(size)
		req.Body = io.NopCloser(body)
	}
	for _, f := range r.Header {
		if !ReservedHeader(f.Name) {
			req.Header.Add(f.Name, strings.Trim(f.Value, " \t"))
		}
	}
	return req.WithContext(ctx)
}

func headOf(resp *http.Response) responseHead {
	head := responseHead{status: resp.StatusCode, proto: resp.Proto}
	for _, name := range slices.Sorted(maps.Keys(resp.Header)) {
		for _, value := range resp.Header[name] {
			head.set(strings.ToLower(name), value)
		}
	}
	return head
}

// requestBody lends the caller's bytes to net/http, which may still be reading after
// RoundTrip has returned.
type requestBody struct {
	mu     sync.Mutex
	reader *bytes.Reader
}

func (b *requestBody) Read(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.reader == nil {
		return 0, io.ErrClosedPipe
	}
	return b.reader.Read(p)
}

// detach ends the loan, so that the caller may reuse the bytes.
func (b *requestBody) detach() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reader = nil
}

// streamProgress collects the events of one request from net/http's goroutines.
type streamProgress struct {
	now       func() time.Time
	start     time.Time
	firstByte atomic.Pointer[time.Time]
	write     atomic.Pointer[writeResult]
	written   chan struct{} // closed once write is set
}

func (p *streamProgress) trace(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GotFirstResponseByte: func() { p.firstByte.Store(new(p.now())) },
		WroteRequest: func(info httptrace.WroteRequestInfo) {
			if p.write.CompareAndSwap(nil, &writeResult{p.now(), info.Err}) {
				close(p.written)
			}
		},
	})
}

// record sets the attempt's write and wait phases, and returns the time at which they ended.
func (p *streamProgress) record(a *attempt) time.Time {
	end := p.now()
	firstByte := p.firstByte.Load()
	a.silent = firstByte == nil
	if firstByte != nil {
		end = *firstByte
	}
	phases := &a.res.Phases
	phases.Write = end.Sub(p.start)
	if write := p.write.Load(); write != nil {
		phases.Write = min(phases.Write, write.at.Sub(p.start))
	}
	phases.Wait = end.Sub(p.start) - phases.Write
	return end
}

func (p *streamProgress) awaitUpload(ctx context.Context) {
	select {
	case <-p.written:
	case <-ctx.Done():
	}
}

// uploaded reports whether the whole request was written.
func (p *streamProgress) uploaded() bool {
	write := p.write.Load()
	if write == nil {
		return false
	}
	return write.err == nil
}
