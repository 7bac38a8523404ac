package egress

import (
	"encoding/binary"
	"net/http"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http2"
)

// h2BatchBytes is the size at which the writer stops adding body data to a write.
const h2BatchBytes = 32 << 10

// queue appends a frame to the next write. It and the other queue methods
// require h.mu.
func (h *h2Conn) queue(kind http2.FrameType, flags http2.Flags, id uint32, payload []byte) {
	if h.out == nil {
		h.out = getBuffer()
	}
	b := binary.BigEndian.AppendUint32(*h.out, uint32(len(payload))<<8|uint32(kind))
	b = binary.BigEndian.AppendUint32(append(b, byte(flags)), id)
	b = append(b, payload...)
	*h.out = b
	h.startWriter()
}

func (h *h2Conn) queueUint32(kind http2.FrameType, id, value uint32) {
	var payload [4]byte
	binary.BigEndian.PutUint32(payload[:], value)
	h.queue(kind, 0, id, payload[:])
}

func (h *h2Conn) queuePreface() {
	h.out = getBuffer()
	*h.out = append(*h.out, http2.ClientPreface...)
	var payload []byte
	for _, s := range []http2.Setting{
		{ID: http2.SettingEnablePush, Val: 0},
		// A stream's window exceeds the excerpt, so it never needs an update.
		{ID: http2.SettingInitialWindowSize, Val: uint32(min(2*h.client.maxBody+h2InitialWindow, h2ReceiveWindow))},
		{ID: http2.SettingMaxHeaderListSize, Val: uint32(h.client.maxHeader)},
	} {
		payload = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint16(payload, uint16(s.ID)), s.Val)
	}
	h.queue(http2.FrameSettings, 0, 0, payload)
	h.queueUint32(http2.FrameWindowUpdate, 0, h2ReceiveWindow)
}

func (h *h2Conn) queueHeaders(id uint32, r *Request) {
	buf := getBuffer()
	defer putBuffer(buf)
	if h.shrinkTable {
		const tableSizeZero = 0x20
		*buf, h.shrinkTable = append(*buf, tableSizeZero), false
	}
	*buf = appendHeaderBlock(*buf, r)
	kind, flags, block := http2.FrameHeaders, http2.Flags(0), *buf
	if len(r.payload()) == 0 {
		flags = http2.FlagHeadersEndStream
	}
	for len(block) > h2FrameSize {
		h.queue(kind, flags, id, block[:h2FrameSize])
		kind, flags, block = http2.FrameContinuation, 0, block[h2FrameSize:]
	}
	h.queue(kind, flags|http2.FlagHeadersEndHeaders, id, block)
}

// appendHeaderBlock encodes the request's fields as HPACK literals. Ids and
// signatures never repeat, so a compression table would save little, and tenants
// that share a connection would share a table that holds their credentials.
func appendHeaderBlock(b []byte, r *Request) []byte {
	method := http.MethodPost
	if r.Get {
		method = http.MethodGet
	}
	b = appendLiteral(b, ":authority", r.Target.auth)
	b = appendLiteral(b, ":method", method)
	b = appendLiteral(b, ":path", r.Target.path)
	b = appendLiteral(b, ":scheme", r.Target.scheme)
	for _, f := range r.Header {
		if !ReservedHeader(f.Name) {
			b = appendLiteral(b, f.Name, strings.Trim(f.Value, " \t"))
		}
	}
	if r.Get {
		return b
	}
	return appendLiteral(b, "content-length", strconv.Itoa(len(r.Body)))
}

func appendLiteral(b []byte, name, value string) []byte {
	const withoutIndexing = 0
	b = appendLower(appendLength(append(b, withoutIndexing), len(name)), name)
	return append(appendLength(b, len(value)), value...)
}

// appendLength encodes an HPACK integer with a 7-bit prefix.
func appendLength(b []byte, n int) []byte {
	const prefixMax = 127
	if n < prefixMax {
		return append(b, byte(n))
	}
	return binary.AppendUvarint(append(b, prefixMax), uint64(n-prefixMax))
}

// queueBodies frames body data as far as the windows and the batch size allow.
// It appends the streams whose request is now completely framed to done.
func (h *h2Conn) queueBodies(done []*h2Stream) []*h2Stream {
	h.sending = slices.DeleteFunc(h.sending, func(s *h2Stream) bool {
		for !s.closed && (h.out == nil || len(*h.out) < h2BatchBytes) {
			n := min(int64(len(s.unsent)), h2FrameSize, s.window, h.window)
			if n <= 0 {
				break
			}
			var flags http2.Flags
			if n == int64(len(s.unsent)) {
				flags = http2.FlagDataEndStream
			}
			h.queue(http2.FrameData, flags, s.id, s.unsent[:n])
			s.unsent = s.unsent[n:]
			s.window -= n
			h.window -= n
			h.reserved -= n
		}
		if len(s.unsent) > 0 {
			return false
		}
		done = append(done, s)
		return true
	})
	return done
}

func (h *h2Conn) startWriter() {
	if !h.writing {
		h.writing = true
		go h.writeLoop()
	}
}

// writeLoop writes until no frame is ready. It needs no deadline: a request that
// times out retires the connection, and the last request to leave closes it.
func (h *h2Conn) writeLoop() {
	done := make([]*h2Stream, 0, 32)
	h.mu.Lock()
	defer h.mu.Unlock()
	if len(h.streams) > 1 || h.nextID > 2*h2MaxStreams {
		// On a busy connection, let runnable requests join this write.
		h.mu.Unlock()
		runtime.Gosched()
		h.mu.Lock()
	}
	for {
		done = h.queueBodies(done[:0])
		buf := h.out
		if buf == nil {
			h.writing = false
			return
		}
		h.out, h.acks = nil, 0
		h.mu.Unlock()
		now := h.client.now()
		_, err := h.nc.Write(*buf)
		putBuffer(buf)
		h.mu.Lock()
		if err != nil {
			// Responses may have arrived first, so the reader ends the streams.
			// h.writing stays set to prevent further writes.
			h.retired = true
			_ = h.nc.SetReadDeadline(time.Now().Add(time.Second))
			return
		}
		for _, s := range done {
			if h.streams[s.id] == nil {
				continue
			}
			if s.sentAt = now; s.head.final() {
				s.notify()
			}
		}
	}
}
