package postgres

import (
	"context"
	"maps"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
)

// estimate counts the events of a window, up to a bound past which it takes
// them for evenly spread over the time, which keys are made of.
func (s *Store) estimate(ctx context.Context, r *surehook.Replay) (int64, error) {
	const bound = 50_000
	var q query
	// An event's key is made of the time it is found by, so no slack is needed.
	if !r.Since.IsZero() {
		q.Add(`key >= ?`, timeKey(r.Since))
	}
	if !r.Until.IsZero() {
		q.Add(`key < ?`, timeKey(r.Until))
	}
	where := q.Where()
	var n, first, last, newest int64
	err := s.read(ctx, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, s.q(`SELECT count(*), coalesce(min(key), 0), coalesce(max(key), 0),
			coalesce((SELECT key FROM surehook.events`+where+` ORDER BY key DESC LIMIT 1), 0)
			FROM (SELECT key FROM surehook.events`+where+` ORDER BY key LIMIT `+q.Arg(bound)+`) e`), q.Args...).Scan(&n, &first, &last, &newest)
	})
	if n == bound {
		n = int64(float64(n) * float64(newest-first+1) / float64(last-first+1))
	}
	return n, err
}

// Requeue implements admin.Tx.
func (t *adminTx) Requeue(endpoint int64, events []int64, manual bool) (n int64, err error) {
	found, err := t.s.replayEvents(t.ctx, t.tx, events)
	if err != nil {
		return 0, err
	}
	if _, err := t.Now(); err != nil {
		return 0, err
	}
	maps.DeleteFunc(found, func(_ int64, e replayEvent) bool { return !e.deliverable() })
	held, err := t.s.requeue(t.ctx, t.tx, endpoint, found, t.now, manual)
	for event := range found {
		if !held[event] {
			n++
		}
	}
	return n, err
}
