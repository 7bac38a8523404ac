package engine

import (
	"context"
	"errors"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/retry"
)

const (
	fanOutRows  = 256 // of the outbox, in one go
	fanOutEvery = 250 * time.Millisecond
)

// refusedRetry says when an event is fanned out again that the store has refused.
var refusedRetry = surehook.RetryPolicy{Base: 30 * time.Second, Factor: 2, Max: 5 * time.Minute}

// outboxRows are rows of the outbox, and the store's generation before they were read.
// In a later generation, their IDs may belong to other events.
type outboxRows struct {
	rows       []surehook.OutboxEvent
	generation int64
}

var errOutboxLost = surehook.Errorf(surehook.Unavailable, "the store was restarted or restored after the outbox was read")

// drainOutbox fans out events that were written in a transaction, such as webhook.disabled.
func (e *Engine) drainOutbox(context.Context) (more bool, err error) {
	n, err := e.fanOut(fanOutRows)
	return n >= fanOutRows, err
}

// fanOut takes up to limit events out of the outbox, and tells how many. Those
// that the store refuses stay there for a while, and don't hold the others up. A
// store that is away refuses nothing: then all is tried again in a moment.
func (e *Engine) fanOut(limit int) (int, error) {
	generation := e.store.Lease().Generation
	rows, err := e.store.Outbox(e.ctx, limit)
	if err != nil {
		return 0, err
	}
	events := make([]*surehook.Event, len(rows))
	for i, r := range rows {
		events[i] = r.Event
	}
	done := 0
	for done < len(events) {
		out, _, err := e.append(e.ctx, events[done:], &outboxRows{rows: rows[done:], generation: generation})
		if err == nil {
			err = e.putOff(rows[done:], out)
		}
		if err != nil {
			return done, err
		}
		done += len(out)
	}
	return done, nil
}

// putOff has those of the outbox's events wait that were refused, each for itself.
// How long and how often is in the store, for all nodes and across starts.
func (e *Engine) putOff(rows []surehook.OutboxEvent, out []surehook.Appended) error {
	var put []surehook.PutOff
	var away error
	for i, a := range out {
		switch code := surehook.CodeOf(a.Err); {
		case a.Err == nil:
		case code == surehook.Conflict: // its row is gone, and the audit log tells of it
			e.log.Error("an outbox event was permanently rejected", "event_id", rows[i].Event.ID, "error", a.Err)
		case code == surehook.Unavailable || code == surehook.Stopping || errors.Is(a.Err, surehook.ErrConfigChanged):
			away = a.Err
		default:
			wait := retry.Table(refusedRetry, rows[i].Refused+1)
			put = append(put, surehook.PutOff{ID: rows[i].ID, Refused: rows[i].Refused, Wait: wait})
			e.log.Error("an outbox event was rejected and will be retried", "event_id", rows[i].Event.ID, "times", rows[i].Refused+1, "retry_in", wait, "error", a.Err)
		}
	}
	if len(put) > 0 {
		if err := e.store.PutOff(e.ctx, put); err != nil {
			return err
		}
	}
	return away
}
