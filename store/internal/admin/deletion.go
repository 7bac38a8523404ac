package admin

import (
	"context"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// One transaction of a deletion removes at most this many events, or rows that refer to them.
// Each row may cost a whole page of log, and a transaction must fit on a disk that is nearly full.
const (
	deletionEvents = 200
	deletionRows   = 1000
)

// deletionCandidates is how many pending rows a transaction chooses from. It takes those of
// the fewest endpoints, because each endpoint costs several statements.
const deletionCandidates = 20 * deletionRows

// Deletion implements storage.Deletion.
type Deletion struct {
	DB DB // for reads
	// Write is DB.Write.
	Write func(ctx context.Context, f func(Tx) error) error
}

// DeleteEvents implements storage.Deletion. Unlike an erasure, it inserts nothing but the audit entry.
func (d Deletion) DeleteEvents(ctx context.Context, sel storage.Erasure, a *surehook.AuditEntry) (storage.Erased, error) {
	var out storage.Erased
	for {
		var step deletionStep
		err := d.Write(ctx, func(tx Tx) error {
			step = deletionStep{tx: tx}
			if err := step.run(sel); err != nil {
				return err
			}
			return Audit(tx, a)
		})
		if err != nil {
			return out, err
		}
		a = nil
		out.Events += step.events
		out.Deliveries += step.deliveries
		if step.done || step.next != 0 {
			out.Next = step.next
			return out, nil
		}
		if err := ctx.Err(); err != nil {
			return out, err
		}
	}
}

// deletionStep is one transaction. It deletes the events last, once nothing refers to them.
type deletionStep struct {
	tx Tx

	events, deliveries int
	next               int64 // the key after which to continue; 0 is the start, unless done is set
	done               bool  // the events are deleted too
}

func (s *deletionStep) run(sel storage.Erasure) error {
	if err := s.tx.Lock(ResponsesLock); err != nil {
		return err
	}
	waiting, err := s.deleteFromOutbox(sel.Tenant)
	if err != nil {
		return err
	}
	if waiting {
		return nil
	}
	keys, next, err := erasureStep(s.tx, sel, deletionEvents)
	if err != nil {
		return err
	}
	if len(keys) == 0 {
		s.done = true
		return nil
	}
	s.next = keys[0] - 1 // the same events again, unless this transaction gets to them
	if err := s.dropDeliveries(keys); err != nil {
		return err
	}
	left := int64(deletionRows - s.deliveries)
	for _, sql := range []string{deleteSomeLetters, deleteSomeCancellations, deleteSomeAttempts} {
		n, err := s.tx.Exec(sql, keys, left)
		if err != nil {
			return err
		}
		left -= n
	}
	if left <= 0 {
		return nil
	}
	held, skipped, err := s.remaining(keys)
	if err != nil || skipped {
		return err
	}
	s.next = next
	return s.deleteEvents(keys, held)
}

// remaining returns the events that still have deliveries. skipped is true if no node holds
// one of these: another transaction had it locked, so the step must be repeated.
func (s *deletionStep) remaining(keys []int64) (events []int64, skipped bool, err error) {
	var event int64
	var free bool
	err = s.tx.Query(`SELECT event_key, count(owner) < count(*) FROM surehook.pending WHERE event_key = ANY($1::bigint[]) GROUP BY 1 ORDER BY 1`,
		[]any{keys}, []any{&event, &free}, func() {
			events = append(events, event)
			skipped = skipped || free
		})
	return events, skipped, err
}

// deleteFromOutbox reports whether it found events. They cannot leave the outbox while the disk is full.
func (s *deletionStep) deleteFromOutbox(tenant string) (bool, error) {
	var ids []int64
	var id, size, total int64
	err := s.tx.Query(`SELECT id, length(data) FROM surehook.outbox WHERE tenant IN (`+TenantNamesSQL(`$1`)+`) ORDER BY id LIMIT $2 FOR UPDATE SKIP LOCKED`,
		[]any{tenant, deletionEvents}, []any{&id, &size}, func() {
			if total < maxStepBytes {
				ids = append(ids, id)
				total += size
			}
		})
	if err != nil {
		return false, err
	}
	if len(ids) == 0 {
		return false, nil
	}
	s.events = len(ids)
	_, err = s.tx.Exec(`DELETE FROM surehook.outbox WHERE id = ANY($1::bigint[])`, ids)
	return true, err
}

const (
	deleteSomeLetters = `DELETE FROM surehook.dead_letters WHERE key IN (
		SELECT key FROM surehook.dead_letters WHERE event_key = ANY($1::bigint[]) LIMIT $2)`
	deleteSomeCancellations = `DELETE FROM surehook.cancellations WHERE event_key = ANY($1::bigint[]) AND (event_key, endpoint_key) IN (
		SELECT event_key, endpoint_key FROM surehook.cancellations WHERE event_key = ANY($1::bigint[]) LIMIT $2)`
	deleteSomeAttempts = `DELETE FROM surehook.attempts WHERE event_key = ANY($1::bigint[]) AND (event_key, endpoint_key, key) IN (
		SELECT event_key, endpoint_key, key FROM surehook.attempts WHERE event_key = ANY($1::bigint[]) LIMIT $2)`
)

func (s *deletionStep) dropDeliveries(keys []int64) error {
	rows, err := PendingDeliveries(s.tx, `WHERE owner IS NULL AND (event_key, endpoint_key) IN (SELECT event_key, endpoint_key FROM (
			SELECT event_key, endpoint_key FROM surehook.pending WHERE event_key = ANY($1::bigint[]) AND owner IS NULL ORDER BY event_key LIMIT $3
		) candidates ORDER BY endpoint_key LIMIT $2) FOR UPDATE SKIP LOCKED`,
		keys, deletionRows, deletionCandidates)
	if err != nil {
		return err
	}
	s.deliveries = len(rows)
	return s.tx.EndDeliveries(rows, surehook.EventUnavailable, false)
}

// deleteEvents only erases an event with a delivery that a node holds. That node must still
// find the event, to end the delivery.
func (s *deletionStep) deleteEvents(keys, held []int64) error {
	if len(held) > 0 {
		if err := s.tx.EraseEvents(held, &storage.Erased{}); err != nil {
			return err
		}
		if err := eraseLabels(s.tx, held); err != nil {
			return err
		}
	}
	s.events = len(keys)
	s.done = true
	return s.tx.DeleteEvents(slices.DeleteFunc(keys, func(key int64) bool { return slices.Contains(held, key) }))
}
