package egress

import (
	"context"
	"net"
	"os"
	"sync"
	"time"

	"golang.org/x/net/http2"
)

const (
	h2FrameSize     = 16 << 10 // the frame size that every peer accepts
	h2InitialWindow = 65535
	h2MaxWindow     = 1<<31 - 1
	h2ReceiveWindow = 1 << 30 // data beyond the excerpt is discarded, so this costs no memory
	h2MaxStreams    = 256
	h2LastStreamID  = 1 << 30

	// h2SharedBytes bounds the unsent body bytes on a shared connection, and
	// with them the time that a request can spend behind other requests.
	h2SharedBytes = 256 << 10
)

// h2Conn is an HTTP/2 client connection. One goroutine reads; a second one runs
// only while there are frames to write. Callers never block on the socket.
//
// The pool's lock may be held while taking mu, but not the reverse.
type h2Conn struct {
	nc     net.Conn
	client *Client
	pooled *conn

	mu      sync.Mutex
	streams map[uint32]*h2Stream
	nextID  uint32
	retired bool // no new streams may start

	maxStreams int
	// abandoned counts streams that the client reset. Their handlers may still
	// be running, and servers count those against the stream limit.
	abandoned    int
	window       int64 // the connection's send window
	streamWindow int64 // the send window of a new stream
	reserved     int64 // unsent body bytes of admitted requests

	out         *[]byte     // frames to write; nil if there are none
	sending     []*h2Stream // streams whose request is not completely framed
	acks        int         // acknowledgements in out
	writing     bool        // the writer is running
	shrinkTable bool        // the next header block must acknowledge a smaller HPACK table
}

// h2Stream is one request and its response. The connection's lock guards it
// until it is removed from the connection.
type h2Stream struct {
	id      uint32
	changed chan struct{}
	window  int64
	unsent  []byte // a part of the caller's body, not a copy
	sentAt  time.Time

	head      responseHead
	headAt    time.Time
	interim   int
	body      []byte
	maxBody   int32
	truncated bool
	ended     bool // the receiver sent END_STREAM
	closed    bool // the receiver reset the stream, or the connection ended
	err       error
}

func newH2Conn(c *Client, cn *conn) *h2Conn {
	return &h2Conn{nc: cn.nc, client: c, pooled: cn, streams: map[uint32]*h2Stream{}, nextID: 1,
		maxStreams: h2MaxStreams, window: h2InitialWindow, streamWindow: h2InitialWindow}
}

// reserve admits a request with size body bytes next to active other requests.
// A request shares the connection only if the send window already covers its
// body, so a receiver that never reads the other bodies cannot block it.
func (h *h2Conn) reserve(active, size int) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	need := h.reserved + int64(size)
	if h.retired || active+h.abandoned >= h.maxStreams {
		return false
	}
	if active > 0 && need > h2SharedBytes || active+h.abandoned > 0 && need > h.window {
		return false
	}
	h.reserved = need
	return true
}

// start queues a reserved request. It returns nil if the connection has stopped
// accepting streams since the reservation.
func (h *h2Conn) start(r *Request) *h2Stream {
	s := &h2Stream{changed: make(chan struct{}, 1), unsent: r.payload(), maxBody: int32(h.client.bodyLimit(r))}
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.retired || len(h.streams) >= h.maxStreams {
		h.reserved -= int64(len(s.unsent))
		return nil
	}
	s.id, s.window = h.nextID, h.streamWindow
	h.nextID += 2
	h.retired = h.nextID > h2LastStreamID
	h.streams[s.id] = s
	if s.id == 1 {
		h.queuePreface()
		go h.readLoop()
	}
	h.queueHeaders(s.id, r)
	h.sending = append(h.sending, s)
	return s
}

func (s *h2Stream) notify() {
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

// fail ends the stream. The first error is kept.
func (s *h2Stream) fail(err error) {
	s.err = or(s.err, err)
	s.notify()
}

// bodyComplete reports whether the receiver has no more body bytes to send.
func (s *h2Stream) bodyComplete() bool {
	return s.ended || s.head.hasLength && s.head.length == 0 && !s.head.unframed
}

// wait blocks until the exchange is over. A receiver that responds with 2xx
// before it has read the request still gets the whole body.
func (h *h2Conn) wait(ctx context.Context, a *attempt, s *h2Stream) error {
	timer := time.NewTimer(time.Until(a.deadline))
	defer timer.Stop()
	for inGrace := false; ; {
		select {
		case <-s.changed:
		case <-timer.C:
			return os.ErrDeadlineExceeded
		case <-ctx.Done():
			return ctx.Err()
		}
		h.mu.Lock()
		decided := s.head.final() && (!s.head.success() || !s.sentAt.IsZero())
		done := s.err != nil || decided && (s.bodyComplete() || s.truncated)
		optionalBody := decided && !a.waits(&s.head)
		h.mu.Unlock()
		if done {
			return nil
		}
		if optionalBody && !inGrace {
			inGrace = true
			timer.Reset(min(bodyGrace, time.Until(a.deadline)))
		}
	}
}

// finish removes the stream, after which the request body is no longer read.
// It reports whether the connection accepts more streams.
func (h *h2Conn) finish(s *h2Stream) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.streams, s.id)
	if !s.closed && (!s.ended || len(s.unsent) > 0) {
		h.abandoned++
		h.queueUint32(http2.FrameRSTStream, s.id, uint32(http2.ErrCodeCancel))
	}
	h.reserved -= int64(len(s.unsent))
	s.unsent = nil
	return !h.retired
}

// exchange2 performs one request over HTTP/2 and reports whether the connection
// can serve another. An error means that there was no response.
func (c *Client) exchange2(ctx context.Context, a *attempt, cn *conn) (reusable bool, err error) {
	start := c.now()
	a.phase = "waiting for the response"
	s := cn.h2.start(a.req)
	if s == nil {
		return false, errUnprocessed
	}
	interrupted := cn.h2.wait(ctx, a, s)
	reusable = cn.h2.finish(s)

	end, ph := c.now(), &a.res.Phases
	headAt := or(s.headAt, end)
	ph.Write = min(or(s.sentAt, headAt).Sub(start), headAt.Sub(start))
	ph.Wait, ph.Read = headAt.Sub(start)-ph.Write, end.Sub(headAt)
	// After a timeout the connection may be dead without having reported it.
	reusable = reusable && end.Before(a.deadline)
	if !s.head.final() {
		return reusable, or(interrupted, s.err)
	}
	a.answered(&s.head)
	a.res.Body = s.body
	wrongLength := s.head.hasLength && s.head.length != int64(len(s.body))
	a.res.Truncated = s.truncated || !s.head.bodyless() && (!s.bodyComplete() || wrongLength)
	if interrupted != nil && a.res.Truncated && a.waits(&s.head) {
		a.phase = "reading the response"
		c.fail(ctx, a, interrupted)
	}
	return reusable && !s.head.malformed && !s.head.unframed, nil
}
