package api

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/service/pull"
)

const streamWrite = 30 * time.Second // that a reader may take for what is written to it

// stream is one reader of an inbox by server-sent events. It holds a page at most: a
// reader that is slow is waited for, and cut off after streamWrite; what it hasn't
// acknowledged comes again.
type stream struct {
	w   http.ResponseWriter
	out *http.ResponseController
}

// write sends what is to be seen at once.
func (t *stream) write(b []byte) error {
	// Where there is no connection, there is no deadline either.
	if err := t.out.SetWriteDeadline(time.Now().Add(streamWrite)); err != nil && !errors.Is(err, http.ErrNotSupported) {
		return err
	}
	if _, err := t.w.Write(b); err != nil {
		return err
	}
	return t.out.Flush()
}

// lines are a message's data: each of its lines is one of the stream's.
func lines(b, data []byte) []byte {
	// A carriage return also ends a line of the stream. In JSON it is only white space.
	data = bytes.ReplaceAll(data, []byte("\r"), nil)
	for line := range bytes.SplitSeq(data, []byte("\n")) {
		b = append(append(append(b, "data: "...), line...), '\n')
	}
	return append(b, '\n')
}

// streamInbox goes on until the reader has gone, may read no more, or the server stops.
func (s *server) streamInbox(hctx huma.Context, inbox *pull.Stream, lastEventID string) {
	defer inbox.Close()
	r, w := humago.Unwrap(hctx)
	t := &stream{w: w, out: http.NewResponseController(w)}
	h := w.Header()
	h.Set("Content-Type", eventStream)
	h.Set("X-Accel-Buffering", "no")
	_ = t.out.SetReadDeadline(time.Time{}) // nothing more is read
	if lastEventID != "" {
		inbox.Resume(lastEventID)
	}
	for b := []byte("retry: 1000\n\n"); t.write(b) == nil; {
		page, err := inbox.Next(r.Context())
		b = nil
		switch gap, isGap := errors.AsType[*engine.CursorError](err); {
		case isGap:
			b = fmt.Appendf(nil, "event: gap\nid: %s\ndata: {\"dropped\":%d,\"next_cursor\":\"%s\"}\n\n", gap.Next, gap.Dropped, gap.Next)
		case err == io.EOF: //nolint:errorlint // a wrapped EOF is a failure of the store
			return
		case err != nil:
			t.fail(s.problem(requestID(r.Context()), err))
			return
		case len(page.Items) == 0:
			b = []byte(": \n\n")
		default:
			for i := range page.Items {
				b = append(append(append(b, "id: "...), page.Items[i].Cursor...), '\n')
				b = lines(b, putItem(nil, &page.Items[i]))
			}
		}
	}
}

// fail tells why a stream ends, as a problem.
func (t *stream) fail(p *Problem) {
	var raw bytes.Buffer
	if err := format.Marshal(&raw, p); err == nil {
		_ = t.write(lines([]byte("event: error\n"), bytes.TrimSpace(raw.Bytes()))) // the reader may have gone
	}
}
