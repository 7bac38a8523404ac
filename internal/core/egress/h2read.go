package egress

import (
	"errors"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

const (
	hpackTableSize = 4096
	h2MaxAcks      = 1000 // acknowledgements queued for a receiver that does not read
	// h2BlockFactor times the header limit is the largest header block that is
	// skipped. A larger block ends the connection.
	h2BlockFactor = 4
	h2FrameHeader = 9
)

// h2Reader is the state of a connection's reading goroutine. Its frame handlers
// run with the connection's lock held.
type h2Reader struct {
	*h2Conn
	decoder     *hpack.Decoder
	block       headerBlock
	received    uint32 // data bytes since the last window update
	hasSettings bool
	needsHTTP1  bool
}

// headerBlock is a response header or trailer that is being decoded.
type headerBlock struct {
	stream           uint32
	endsStream       bool
	head             responseHead
	encoded, decoded int64
}

func (h *h2Conn) readLoop() {
	r := &h2Reader{h2Conn: h}
	r.decoder = hpack.NewDecoder(hpackTableSize, r.onField)
	r.decoder.SetMaxStringLength(int(h2BlockFactor * h.client.maxHeader))
	err := r.readFrames()

	h.mu.Lock()
	h.retired = true
	if r.block.head.final() && !errors.Is(err, errHeadTooBig) {
		r.endBlock()
	}
	if r.needsHTTP1 {
		err = errHTTP1Required
	}
	for _, s := range h.streams {
		s.closed = true
		s.fail(err)
	}
	h.mu.Unlock()
	h.client.pool.retire(h.pooled)
}

func (r *h2Reader) readFrames() error {
	framer := http2.NewFramer(nil, r.nc)
	framer.SetMaxReadFrameSize(h2FrameSize)
	framer.SetReuseFrames()
	for {
		f, err := framer.ReadFrame()
		if err != nil {
			return err
		}
		r.mu.Lock()
		err = r.onFrame(f)
		r.mu.Unlock()
		if err != nil {
			return err
		}
		switch f.(type) {
		case *http2.SettingsFrame:
			r.client.pool.share(r.pooled)
		case *http2.GoAwayFrame:
			r.client.pool.retire(r.pooled)
		}
	}
}

func (r *h2Reader) onFrame(f http2.Frame) error {
	if kind := f.Header().Type; !r.hasSettings && kind != http2.FrameSettings && kind != http2.FrameGoAway {
		return errMalformed
	}
	switch f := f.(type) {
	case *http2.HeadersFrame:
		r.block = headerBlock{stream: f.StreamID, endsStream: f.StreamEnded(), head: responseHead{proto: "HTTP/2.0"}}
		r.decoder.SetEmitEnabled(true)
		return r.onFragment(f.HeaderBlockFragment(), f.HeadersEnded())
	case *http2.ContinuationFrame:
		return r.onFragment(f.HeaderBlockFragment(), f.HeadersEnded())
	case *http2.DataFrame:
		r.onData(f)
	case *http2.WindowUpdateFrame:
		return r.onWindowUpdate(f)
	case *http2.RSTStreamFrame:
		r.onReset(f)
	case *http2.GoAwayFrame:
		r.onGoAway(f)
	case *http2.SettingsFrame:
		if f.IsAck() {
			return nil
		}
		r.hasSettings = true
		if err := f.ForeachSetting(r.onSetting); err != nil {
			return errMalformed
		}
		return r.acknowledge(http2.FrameSettings, http2.FlagSettingsAck, nil)
	case *http2.PingFrame:
		if !f.IsAck() {
			return r.acknowledge(http2.FramePing, http2.FlagPingAck, f.Data[:])
		}
	case *http2.PushPromiseFrame:
		return errMalformed
	}
	return nil
}

func (r *h2Reader) acknowledge(kind http2.FrameType, flags http2.Flags, payload []byte) error {
	if r.acks++; r.acks > h2MaxAcks {
		return errMalformed
	}
	r.queue(kind, flags, 0, payload)
	return nil
}

func (r *h2Reader) onSetting(s http2.Setting) error {
	switch s.ID {
	case http2.SettingMaxConcurrentStreams:
		r.maxStreams = int(min(s.Val, h2MaxStreams))
	case http2.SettingHeaderTableSize:
		r.shrinkTable = r.shrinkTable || s.Val < hpackTableSize
	case http2.SettingInitialWindowSize:
		for _, stream := range r.sending {
			stream.window += int64(s.Val) - r.streamWindow
		}
		r.streamWindow = int64(s.Val)
	}
	return s.Valid()
}

func (r *h2Reader) onWindowUpdate(f *http2.WindowUpdateFrame) error {
	window := &r.window
	if f.StreamID != 0 {
		s := r.streams[f.StreamID]
		if s == nil || len(s.unsent) == 0 {
			return nil
		}
		window = &s.window
	}
	if *window += int64(f.Increment); *window > h2MaxWindow {
		return errMalformed
	}
	if len(r.sending) > 0 {
		r.startWriter()
	}
	return nil
}

func (r *h2Reader) onFragment(fragment []byte, last bool) error {
	r.block.encoded += h2FrameHeader + int64(len(fragment))
	_, err := r.decoder.Write(fragment)
	switch {
	case errors.Is(err, hpack.ErrStringLength), r.block.encoded > h2BlockFactor*r.client.maxHeader:
		return errHeadTooBig
	case err != nil, last && r.decoder.Close() != nil:
		return errMalformed
	case last:
		r.endBlock()
	}
	return nil
}

func (r *h2Reader) onField(f hpack.HeaderField) {
	head := &r.block.head
	r.block.decoded += int64(f.Size())
	switch {
	case r.block.decoded > r.client.maxHeader:
		r.decoder.SetEmitEnabled(false)
	case f.Name == ":status" && head.status == 0:
		head.malformed = head.setStatus(f.Value) != nil || head.malformed
	case ValidHeader(f.Name, f.Value):
		head.set(f.Name, f.Value)
	default:
		head.malformed = true
	}
}

// endBlock applies the decoded block to its stream.
func (r *h2Reader) endBlock() {
	block := r.block
	r.block = headerBlock{}
	s := r.streams[block.stream]
	if s == nil || s.err != nil || s.ended {
		return
	}
	s.ended = block.endsStream
	switch {
	case s.head.final(): // a trailer
		s.notify()
	case block.decoded > r.client.maxHeader:
		s.fail(errHeadTooBig)
	case block.head.final():
		s.head, s.headAt = block.head, r.client.now()
		s.notify()
	case block.head.status == 0 || s.ended:
		s.fail(errMalformed)
	default:
		if s.interim++; s.interim >= maxInterim {
			s.fail(errInterim)
		}
	}
}

func (r *h2Reader) onData(f *http2.DataFrame) {
	if r.received += f.Length; r.received >= h2ReceiveWindow/2 {
		r.queueUint32(http2.FrameWindowUpdate, 0, r.received)
		r.received = 0
	}
	s := r.streams[f.StreamID]
	if s == nil || s.err != nil || s.ended {
		return
	}
	if !s.head.final() {
		s.fail(errMalformed)
		return
	}
	data := f.Data()
	if room := int(s.maxBody) - len(s.body); len(data) > room {
		data, s.truncated = data[:room], true
	}
	s.body = append(s.body, data...)
	if s.ended = f.StreamEnded(); s.ended || s.truncated {
		s.notify()
	}
}

func (r *h2Reader) onReset(f *http2.RSTStreamFrame) {
	s := r.streams[f.StreamID]
	if s == nil {
		return
	}
	s.closed = true
	switch f.ErrCode {
	case http2.ErrCodeRefusedStream:
		// The receiver's real limit is lower than the one it announced.
		r.maxStreams = min(r.maxStreams, len(r.streams)-1)
		s.fail(errUnprocessed)
	case http2.ErrCodeHTTP11Required:
		s.fail(errHTTP1Required)
	default:
		r.retired = r.retired || f.ErrCode == http2.ErrCodeProtocol
		s.fail(errStreamEnded)
	}
}

// onGoAway fails the streams that the receiver will not process. The others may
// still get a response.
func (r *h2Reader) onGoAway(f *http2.GoAwayFrame) {
	r.retired = true
	err := errUnprocessed
	if f.ErrCode == http2.ErrCodeHTTP11Required {
		r.needsHTTP1, err = true, errHTTP1Required
	}
	for id, s := range r.streams {
		if id > f.LastStreamID {
			s.closed = true
			s.fail(err)
		}
	}
}
