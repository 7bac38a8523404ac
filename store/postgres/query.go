package postgres

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
)

// collect runs a query for all its rows.
func collect[T any](ctx context.Context, q rowsQuerier, scan pgx.RowToFunc[T], sql string, args ...any) ([]T, error) {
	rows, err := q.Query(ctx, sql, args...)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, scan)
}

// one runs a query for its first row; without one, what was asked for doesn't
// exist.
func one[T any](ctx context.Context, q rowsQuerier, what string, scan pgx.RowToFunc[T], sql string, args ...any) (T, error) {
	rows, err := q.Query(ctx, sql, args...)
	if err != nil {
		var none T
		return none, err
	}
	out, err := pgx.CollectOneRow(rows, scan)
	if errors.Is(err, pgx.ErrNoRows) {
		err = notFound(what)
	}
	return out, err
}

// list runs a query for all its rows, in a snapshot of its own.
func list[T any](ctx context.Context, s *Store, scan pgx.RowToFunc[T], sql string, args ...any) ([]T, error) {
	var out []T
	err := s.read(ctx, func(tx pgx.Tx) (err error) {
		out, err = collect(ctx, tx, scan, s.q(sql), args...)
		return err
	})
	return out, err
}

// find is list for one row.
func find[T any](ctx context.Context, s *Store, what string, scan pgx.RowToFunc[T], sql string, args ...any) (T, error) {
	var out T
	err := s.read(ctx, func(tx pgx.Tx) (err error) {
		out, err = one(ctx, tx, what, scan, s.q(sql), args...)
		return err
	})
	return out, err
}

// keySlack is how much wider than a time's key bounds are taken: an attempt
// began up to a timeout and a stay in the recorder before it got its key, and
// clocks are set back.
const keySlack = time.Hour

// An attempt is recorded after its event, so the conditions that name an event's
// attempts name its key less an hour's as well: that leaves out the partitions of
// the days before it.
const (
	hourOfKeys = int64(time.Hour/time.Millisecond) << keyBits
	keyHour    = `(3600000::bigint << 22)` // the same in SQL
)

// lowKey is below the keys of all rows since t.
func lowKey(t time.Time) int64 { return timeKey(t.Add(-keySlack)) }

// highKey is above the keys of all rows until t.
func highKey(t time.Time) int64 { return timeKey(t.Add(keySlack)) }

// timeKey is keyAt for times that others choose: keys have room for 69 years.
func timeKey(t time.Time) int64 { return keyAt(min(t.UnixMilli(), keyEpoch+maxKey>>keyBits)) }
