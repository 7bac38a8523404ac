package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/row"
)

const (
	orphansEvery  = time.Hour
	orphansRetry  = 5 * time.Second // while some are locked
	orphansNotice = "orphans"
)

const (
	orderedOfEpochs = `SELECT DISTINCT endpoint_key FROM surehook.pending WHERE owner = ANY($1) AND order_key IS NOT NULL`

	// busyEndpoints is excludeAll without waiting. It returns the endpoints whose lock it did not get.
	busyEndpoints = `SELECT key FROM unnest($1::bigint[]) key WHERE NOT pg_try_advisory_xact_lock(hashtextextended($2 || key, 0))`
)

// releaseSQL frees the rows of the epochs $1, except at the endpoints $3.
func releaseSQL(locking string) string {
	return `UPDATE surehook.pending p SET owner = NULL, lost = lost + $2
		FROM (SELECT event_key, endpoint_key FROM surehook.pending WHERE owner = ANY($1) AND endpoint_key <> ALL(coalesce($3::bigint[], '{}'))
			ORDER BY event_key, endpoint_key ` + locking + `) x
		WHERE p.event_key = x.event_key AND p.endpoint_key = x.endpoint_key RETURNING p.endpoint_key, coalesce(p.order_key, 0)`
}

// free ends epochs and frees their rows. It looks for the rows in a separate statement, after
// the epochs' rows in nodes are locked, so that it sees the work of their last transactions.
// Rows that stay locked are left to orphans, so that they do not hold up the others.
func (s *Store) free(ctx context.Context, tx pgx.Tx, epochs []int64, lost int) error {
	if _, err := tx.Exec(ctx, s.q(`DELETE FROM surehook.nodes WHERE epoch = ANY($1)`), epochs); err != nil {
		return err
	}
	if err := s.announceNodes(ctx, tx); err != nil {
		return err
	}
	ordered, err := collect(ctx, tx, pgx.RowTo[int64], s.q(orderedOfEpochs), epochs)
	if err != nil {
		return err
	}
	// The lock timeout lasts for the rest of the transaction, unless it strikes.
	err = pgx.BeginFunc(ctx, tx, func(savepoint pgx.Tx) error {
		if _, err := savepoint.Exec(ctx, lockTimeout); err != nil {
			return err
		}
		if _, err := savepoint.Exec(ctx, s.q(excludeAll), ordered, s.opt.Schema+claimsOf); err != nil {
			return err
		}
		return s.releaseRows(ctx, savepoint, releaseSQL(`FOR UPDATE`), epochs, lost, nil)
	})
	if sqlState(err) != lockNotAvailable {
		return err
	}
	return s.freeUnlocked(ctx, tx, epochs, lost, ordered)
}

// freeUnlocked frees the rows that it can lock at once, and arranges another try for the others.
func (s *Store) freeUnlocked(ctx context.Context, tx pgx.Tx, epochs []int64, lost int, ordered []int64) error {
	s.locks.noteWait()
	s.jobs.orphans.WakeIn(orphansRetry)
	if s.closed.Load() {
		if _, err := tx.Exec(ctx, `SELECT pg_notify($1, $2)`, s.opt.Schema, orphansNotice); err != nil {
			return err
		}
	}
	busy, err := collect(ctx, tx, pgx.RowTo[int64], busyEndpoints, ordered, s.opt.Schema+claimsOf)
	if err != nil {
		return err
	}
	return s.releaseRows(ctx, tx, releaseSQL(`FOR UPDATE SKIP LOCKED`), epochs, lost, busy)
}

func (s *Store) releaseRows(ctx context.Context, tx pgx.Tx, sql string, epochs []int64, lost int, except []int64) error {
	rows, err := tx.Query(ctx, s.q(sql), epochs, lost, except)
	if err != nil {
		return err
	}
	var orders row.Sequences
	var endpoint, order int64
	tag, err := pgx.ForEachRow(rows, []any{&endpoint, &order}, func() error { orders.Add(endpoint, order); return nil })
	if err != nil || tag.RowsAffected() == 0 {
		return err
	}
	s.log.Info("released the deliveries of an ended lease", "rows", tag.RowsAffected())
	now, err := s.now(ctx, tx)
	if err != nil {
		return err
	}
	return s.unpark(ctx, tx, orders, now, 1)
}

// orphans frees the rows of epochs that are not in nodes: rows that were locked when their epoch
// ended, or whose node was deleted by hand. No index helps to find them, so it runs rarely.
func (s *Store) orphans(ctx context.Context) error {
	lost, err := list(ctx, s, pgx.RowTo[int64], `SELECT DISTINCT owner FROM surehook.pending p
		WHERE owner IS NOT NULL AND NOT EXISTS (SELECT 1 FROM surehook.nodes WHERE epoch = p.owner)`)
	if err != nil || len(lost) == 0 {
		return err
	}
	s.log.Warn("deliveries are claimed by unknown nodes; releasing them", "epochs", lost)
	if err := s.change(ctx, func(ctx context.Context, tx pgx.Tx) error { return s.free(ctx, tx, lost, 1) }); err != nil {
		return err
	}
	s.watch.tell(storage.Change{Rows: true})
	s.calls.add(anyone) // another node may be the one that sends to the endpoint
	return nil
}
