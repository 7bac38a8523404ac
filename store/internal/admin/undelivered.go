package admin

import (
	"context"
	"slices"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

// maxProgressRows limits the rows of each table that one report of progress reads. It
// leaves room for the retries and the new events that follow an outage of 100,000 events.
const maxProgressRows = 250_000

// requeueUndelivered is Tx.Requeue for events that were undelivered when the job read them.
// The dispatcher may have delivered some since, so it checks again under the locks that
// Requeue takes. events are in ascending order.
func requeueUndelivered(tx Tx, endpoint int64, events []int64) (int64, error) {
	if len(events) == 0 {
		return 0, nil
	}
	if err := tx.Lock(row.ReplayLock(endpoint)); err != nil {
		return 0, err
	}
	now, err := tx.Now()
	if err != nil {
		return 0, err
	}
	// A pending delivery needs no change if it is in progress, is due and has not failed,
	// or waits for its turn at an ordered endpoint.
	var event int64
	var onItsWay bool
	pending := make(map[int64]bool)
	err = tx.Query(`SELECT event_key, owner IS NOT NULL OR due >= $3 OR due <= $4 AND attempt < first_attempt FROM surehook.pending
		WHERE `+unindexed+`endpoint_key = $1 AND event_key = ANY($2::bigint[]) ORDER BY event_key FOR NO KEY UPDATE`,
		[]any{endpoint, events, row.Parked, now}, []any{&event, &onItsWay}, func() { pending[event] = onItsWay })
	if err != nil {
		return 0, err
	}
	delivered := make(map[int64]bool)
	err = tx.Query(`SELECT event_key FROM surehook.attempts WHERE `+unindexed+`endpoint_key = $1 AND event_key = ANY($2::bigint[])
		AND `+unindexed+`key >= $3 AND `+row.IsSucceeded+` AND `+row.Decisive,
		[]any{endpoint, events, tx.EarliestAttempt(events[0])}, []any{&event}, func() { delivered[event] = true })
	if err != nil {
		return 0, err
	}
	var unchanged int64
	needed := slices.DeleteFunc(slices.Clone(events), func(event int64) bool {
		onItsWay, isPending := pending[event]
		if onItsWay {
			unchanged++
		}
		return onItsWay || !isPending && delivered[event]
	})
	queued, err := tx.Requeue(endpoint, needed, false)
	return queued + unchanged, err
}

// recovery implements storage.Recovery.
type recovery struct{ db DB }

func (r recovery) RecoveryProgress(ctx context.Context, scope storage.RecoveryScope) (storage.RecoveryProgress, error) {
	return readHistory(ctx, r.db, func(tx HistoryTx) (p storage.RecoveryProgress, err error) {
		if err := countQueued(tx, scope, &p); err != nil {
			return p, err
		}
		return p, countFinished(tx, scope, &p)
	})
}

// countQueued sets Remaining and Retrying.
func countQueued(tx HistoryTx, scope storage.RecoveryScope, p *storage.RecoveryProgress) error {
	var pending int
	err := tx.Query(`SELECT count(*), count(*) FILTER (WHERE event_key <= $3 AND attempt >= first_attempt AND owner IS NULL)
		FROM (SELECT event_key, attempt, first_attempt, owner FROM surehook.pending
			WHERE endpoint_key = $1 AND event_key <= $2 AND `+usePendingEndpoint+` ORDER BY event_key LIMIT $4) counted`,
		[]any{scope.Endpoint, scope.Last, scope.Cursor, maxProgressRows}, []any{&pending, &p.Retrying}, func() {})
	if err != nil {
		return err
	}
	scheduled, err := scheduledAt(tx, EndpointSet{Keys: []int64{scope.Endpoint}})
	if err != nil {
		return err
	}
	scheduled = slices.DeleteFunc(scheduled, func(event int64) bool { return event > scope.Last })
	p.Remaining = max(pending-p.Retrying-len(scheduled), 0)
	p.More = pending == maxProgressRows
	return nil
}

// countFinished sets Dead and Sent.
func countFinished(tx HistoryTx, scope storage.RecoveryScope, p *storage.RecoveryProgress) error {
	keys := KeyRange{scope.Job, AllKeys.High}
	var letters int
	err := tx.Query(`SELECT count(*), count(*) FILTER (WHERE event_key <= $3)
		FROM (SELECT event_key FROM surehook.dead_letters WHERE endpoint_key = $1 AND key >= $2 ORDER BY key LIMIT $4) counted`,
		[]any{scope.Endpoint, keys.Low, scope.Cursor, maxProgressRows}, []any{&letters, &p.Dead}, func() {})
	if err != nil {
		return err
	}
	unread := maxProgressRows
	err = tx.Walk(keys, true, func(part KeyRange) (bool, error) {
		var read, sent int
		err := tx.Query(`SELECT count(*), count(*) FILTER (WHERE event_key <= $4 AND `+row.IsSucceeded+` AND `+row.Decisive+`)
			FROM (SELECT event_key, status, flags FROM surehook.attempts
				WHERE endpoint_key = $1 AND key >= $2 AND key < $3 ORDER BY key LIMIT $5) counted`,
			[]any{scope.Endpoint, part.Low, part.High, scope.Last, unread}, []any{&read, &sent}, func() {})
		p.Sent += sent
		unread -= read
		return unread == 0, err
	})
	p.More = p.More || letters == maxProgressRows || unread == 0
	return err
}

func (r recovery) MatchedBySentinel(ctx context.Context, endpoint int64, events []int64) (matched []int64, err error) {
	err = r.db.Read(ctx, func(tx Tx) error {
		matched, err = queryKeys(tx, `SELECT event_key FROM surehook.sentinel_events WHERE endpoint_key = $1 AND event_key = ANY($2::bigint[])
			UNION SELECT event_key FROM surehook.dead_letters WHERE endpoint_key = $1 AND event_key = ANY($2::bigint[])
			UNION SELECT event_key FROM surehook.cancellations WHERE endpoint_key = $1 AND event_key = ANY($2::bigint[])`, endpoint, events)
		return err
	})
	return matched, err
}
