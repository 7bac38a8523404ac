package pull

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/service/access"
)

const streamBeat = 15 * time.Second // the interval between heartbeats

// Stream reads an inbox page by page. It counts as a reader until it is closed.
type Stream struct {
	s       *Service
	caller  *access.Principal
	req     engine.PullRequest
	pull    pullFunc
	release func()
	ended   bool
}

// Resume makes Next acknowledge the events up to cursor and continue from there.
func (t *Stream) Resume(cursor string) { t.req.Cursor, t.req.From = cursor, "" }

// Close must be called exactly once.
func (t *Stream) Close() { t.release() }

// Next waits for a page; an empty one is a heartbeat. After an *engine.CursorError the
// stream continues past the gap. It returns io.EOF when ctx ends or the server stops.
func (t *Stream) Next(ctx context.Context) (engine.PullPage, error) {
	if t.ended {
		return engine.PullPage{}, io.EOF
	}
	ctx, cancel := t.s.untilClosing(ctx)
	defer cancel()
	t.req.Wait = streamBeat
	page, err := t.pull(ctx, t.req)
	t.ended = ctx.Err() != nil || t.s.isClosing()
	t.req.Cursor, t.req.From = "", page.Next
	switch gap, isGap := errors.AsType[*engine.CursorError](err); {
	case isGap:
		t.req.From = gap.Next
	case err != nil && t.ended:
		err = io.EOF
	case err == nil:
		if err = t.s.auth.Reauthenticate(ctx, t.caller); err != nil {
			return engine.PullPage{}, err
		}
	}
	return page, err
}
