package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// Append, claim, record, pull and retention must find their rows by key, whatever the statistics
// say. Queue tables change size faster than ANALYZE runs: a plan that was cached for a few rows
// scans the table. After a VACUUM that finds no rows, the planner even expects one row in a
// table of any size, and then every index and join order seems equally cheap.
//
// These statements therefore run with byIndex, and are written so that only one plan remains:
//
//   - A join compares the index's first column with = ANY(ARRAY[value]). With a plain =, a scan of
//     the whole index becomes a possible outer side. A subquery with OFFSET 0 also works.
//   - If another index has one of the columns too, ORDER BY names the intended index's order.
//   - A condition that would admit another, partial index is disguised, as in notDeleted.
//
// TestHotStatementsDoNotDependOnStatistics counts their buffers.
//
// A subquery in FROM may run again for each row of a join, even with OFFSET 0. To give all rows
// the same time, read the clock in a scalar subquery, or name the function itself in FROM.
const (
	// indexSettings continues a SELECT list.
	indexSettings = `set_config('enable_hashjoin', 'off', true), set_config('enable_mergejoin', 'off', true),
		set_config('enable_seqscan', 'off', true), set_config('enable_bitmapscan', 'off', true),
		set_config('enable_sort', 'off', true), set_config('enable_incremental_sort', 'off', true)`
	byIndex = `SELECT ` + indexSettings

	// genericPlans saves planning a statement for each call.
	genericPlans = `SELECT set_config('plan_cache_mode', 'force_generic_plan', true)`
	// customPlans is for statements that read events by key. A generic plan would lock every day's partition.
	customPlans = `SELECT set_config('plan_cache_mode', 'force_custom_plan', true)`

	// pendingKey joins a pending row p to a list x.
	pendingKey = `p.event_key = ANY(ARRAY[x.event_key]) AND p.endpoint_key = x.endpoint_key`

	notDeleted = `deleted::int = 0`
	// endpointLive is true if endpoint $1 exists and takes deliveries.
	endpointLive = `coalesce((SELECT enabled AND NOT deleted FROM surehook.endpoints WHERE key = $1), false)`

	// deleteLetters deletes the dead letters of the events $1. A DELETE cannot have an
	// ORDER BY, and dead letters keep their ctid because they are never updated.
	deleteLetters = `DELETE FROM surehook.dead_letters WHERE ctid = ANY(ARRAY(
		SELECT ctid FROM surehook.dead_letters WHERE event_key = ANY($1) ORDER BY event_key))`
)

// changeByIndex is change with byIndex.
func (s *Store) changeByIndex(ctx context.Context, f func(ctx context.Context, tx pgx.Tx) error) error {
	return s.change(ctx, func(ctx context.Context, tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, byIndex); err != nil {
			return err
		}
		return f(ctx, tx)
	})
}

// readByIndex is read with byIndex.
func (s *Store) readByIndex(ctx context.Context, f func(tx pgx.Tx) error) error {
	return s.readIn(ctx, beginRead+`, `+indexSettings, func(_ context.Context, tx pgx.Tx) error { return f(tx) })
}

// listByIndex is list with byIndex.
func listByIndex[T any](ctx context.Context, s *Store, scan pgx.RowToFunc[T], sql string, args ...any) (out []T, err error) {
	err = s.readByIndex(ctx, func(tx pgx.Tx) (err error) {
		out, err = collect(ctx, tx, scan, s.q(sql), args...)
		return err
	})
	return out, err
}
