package intake

import (
	"context"
	"errors"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/retry"
	"github.com/surehook/surehook/internal/core/storage"
)

const fanOutRows = 256 // outbox rows in one step

// refusedRetry sets the delays before an event that the store refused is tried again.
var refusedRetry = surehook.RetryPolicy{Base: 30 * time.Second, Factor: 2, Max: 5 * time.Minute}

// outboxRows are rows of the outbox, and the store's generation before they were read.
// In a later generation, their IDs may belong to other events.
type outboxRows struct {
	rows       []storage.OutboxEvent
	generation int64
}

var errOutboxLost = surehook.Errorf(surehook.Unavailable, "the store was restarted or restored after the outbox was read")

// Drain fans out one batch of the events that were written to the outbox, and reports whether
// more may follow. A refused event stays there for a while, and does not block the others.
// Calls must not overlap.
func (ap *Appender) Drain(ctx context.Context) (more bool, err error) {
	generation := ap.Store.Lease().Generation
	rows, err := ap.Store.ReadOutbox(ctx, fanOutRows)
	if err != nil {
		return false, err
	}
	more = len(rows) >= fanOutRows
	if rows, err = ap.admit(ctx, rows); err != nil {
		return false, err
	}
	events := make([]*surehook.Event, len(rows))
	for i, r := range rows {
		events[i] = r.Event
	}
	done := 0
	for done < len(events) {
		// These events have been accepted, so no quota applies.
		result, err := ap.append(ctx, events[done:], Mode{NoQuota: true}, &outboxRows{rows: rows[done:], generation: generation})
		if err == nil {
			err = ap.putOff(ctx, rows[done:], result.Appended)
		}
		if err != nil {
			return false, err
		}
		done += len(result.Appended)
	}
	return more, ap.Refused.recount(ctx)
}

// admit puts off the rows that cannot be routed, and returns the others.
func (ap *Appender) admit(ctx context.Context, rows []storage.OutboxEvent) ([]storage.OutboxEvent, error) {
	admitted := rows[:0]
	var refused []storage.OutboxEvent
	var refusals []storage.Appended
	tenants := ap.NewTenantCheck()
	for _, r := range rows {
		var err error
		switch {
		case r.Event.Damaged != "":
			err = errors.New(storage.DamageReason(r.Event))
		case r.Unchecked:
			if err = tenants.Check(ctx, r.Event); err == nil {
				err = ap.Rules.FailInvalid(ctx, r.Event)
			}
		}
		if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		if err == nil {
			admitted = append(admitted, r)
			continue
		}
		refused = append(refused, r)
		refusals = append(refusals, storage.Appended{Err: err})
	}
	return admitted, ap.putOff(ctx, refused, refusals)
}

// reportConflict logs an outbox event whose ID was taken, and counts its dead letters.
func (ap *Appender) reportConflict(ev *surehook.Event, err error) {
	ap.Log.Error("an outbox event was permanently rejected", "event_id", ev.ID, "error", err)
	if kept, ok := errors.AsType[*storage.KeptError](err); ok && ap.Ended != nil {
		ap.Ended(surehook.EventIDConflict, kept.DeadLetters)
	}
}

// putOff delays the refused events. The store keeps their delays and counts, for all nodes.
// It returns an error if the store was unavailable, which is not a refusal.
func (ap *Appender) putOff(ctx context.Context, rows []storage.OutboxEvent, out []storage.Appended) error {
	var put []storage.Deferral
	var unavailable error
	for i, a := range out {
		switch code := surehook.CodeOf(a.Err); {
		case a.Err == nil:
		case code == surehook.Conflict: // the store has deleted and audited its row
			ap.reportConflict(rows[i].Event, a.Err)
		case code == surehook.Unavailable || code == surehook.Stopping || errors.Is(a.Err, storage.ErrConfigChanged):
			unavailable = a.Err
		default:
			wait := retry.Table(refusedRetry, rows[i].Refused+1)
			put = append(put, storage.Deferral{ID: rows[i].ID, Refused: rows[i].Refused, Wait: wait})
			ap.Log.Error("an outbox event was rejected and will be retried", "event_id", rows[i].Event.ID, "times", rows[i].Refused+1, "retry_in", wait, "error", a.Err)
		}
	}
	if len(put) > 0 {
		ap.Refused.invalidate()
		if err := ap.Store.DeferOutbox(ctx, put); err != nil {
			return err
		}
	}
	return unavailable
}
