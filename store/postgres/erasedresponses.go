package postgres

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/attemptlog"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
)

// A response can echo its event, so none is stored after the event was erased, however late
// its node learns of that. A transaction that records responses holds admin.ResponsesLock shared,
// and an erasure holds it exclusively. So either the erasure finds the attempts, or the
// recording finds the erasure. Both take it before any lock that the other could wait for.
//
// Only events up to the counter erased_up_to can be erased, so newer ones cost no query.

func hasResponse(a *surehook.Attempt) bool {
	if a == nil {
		return false
	}
	return len(a.Response)+len(a.ResponseRecord) > 0 || a.Code == surehook.Redirect
}

// excludeErasures queues the shared lock, if any outcome has a response.
func excludeErasures(batch *pgx.Batch, schema string, outcomes []storage.Outcome) {
	for i := range outcomes {
		if hasResponse(outcomes[i].Attempt) {
			queueResponsesLock(batch, schema)
			return
		}
	}
}

func queueResponsesLock(batch *pgx.Batch, schema string) {
	batch.Queue(`SELECT pg_advisory_xact_lock_shared(hashtextextended($1, 0))`, schema+" "+admin.ResponsesLock)
}

// dropErasedResponses removes from a round's attempts what an erasure would have removed.
func (s *Store) dropErasedResponses(ctx context.Context, tx pgx.Tx, r *round) error {
	var events []int64
	for _, a := range r.attempts {
		if a.EventKey <= r.erasedUpTo && hasResponse(a) {
			events = append(events, a.EventKey)
		}
	}
	if len(events) == 0 {
		return nil
	}
	erased, err := collect(ctx, tx, pgx.RowTo[int64], s.q(erasedAmong), events)
	if err != nil {
		return err
	}
	for _, a := range r.attempts {
		if slices.Contains(erased, a.EventKey) {
			a.Response = nil
			a.ResponseRecord = nil
			a.Error = attemptlog.ErrorWithoutTarget(a)
		}
	}
	return nil
}

// noteErased raises erased_up_to. The transaction must hold admin.ResponsesLock. That stops
// all recording, so from here on the transaction hardly waits for other locks.
func (t *adminTx) noteErased(keys []int64) error {
	if len(keys) == 0 {
		return nil
	}
	if _, err := t.Exec(yieldToLocks); err != nil {
		return err
	}
	_, err := t.Exec(`UPDATE surehook.counters SET value = $1 WHERE name = 'erased_up_to' AND value < $1`, slices.Max(keys))
	return err
}
