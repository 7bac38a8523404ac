package postgres

import (
	"context"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/core/system/budget"
)

// A lock can keep every connection of the pool waiting. The work that finds the lock, and the
// request that shows it to the operator, then use a connection outside the pool.

// spareAfter is how long that work waits for the pool first.
const spareAfter = 500 * time.Millisecond

// spareConnection allows one connection outside the pool at a time.
type spareConnection struct{ inUse sync.Mutex }

// readOnAny runs f in a transaction on a connection of the pool, or on the spare one if none is free.
func (s *Store) readOnAny(ctx context.Context, spare *spareConnection, begin string, f func(tx pgx.Tx) error) error {
	options := pgx.TxOptions{BeginQuery: begin}
	brief, cancel := context.WithTimeout(ctx, spareAfter)
	defer cancel()
	pooled, err := s.pool.Acquire(brief)
	if err == nil {
		defer pooled.Release()
		return pgx.BeginTxFunc(ctx, pooled, options, f)
	}
	if brief.Err() == nil {
		return err
	}
	spare.inUse.Lock()
	defer spare.inUse.Unlock()
	return withConnection(ctx, namedSession(s.connConfig(), "surehook diagnosis"), func(conn *pgx.Conn) error {
		return pgx.BeginTxFunc(ctx, conn, options, f)
	})
}

// tryRead runs a read transaction once. Only an urgent read may leave the pool.
func (s *Store) tryRead(ctx context.Context, begin string, f func(tx pgx.Tx) error) error {
	if budget.IsUrgent(ctx) {
		return s.readOnAny(ctx, &s.urgentSpare, begin, f)
	}
	return pgx.BeginTxFunc(ctx, s.pool, pgx.TxOptions{BeginQuery: begin}, f)
}

// listSessions is list for the queries of the job "database locks", which read only PostgreSQL's
// catalog. It skips the check of the store's identity, whose table may be locked too.
func listSessions[T any](ctx context.Context, s *Store, scan pgx.RowToFunc[T], sql string, args ...any) (out []T, err error) {
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()
	err = s.retry(ctx, func() error {
		return s.readOnAny(ctx, &s.locks.spare, beginRead, func(tx pgx.Tx) (err error) {
			out, err = collect(ctx, tx, scan, s.q(sql), args...)
			return err
		})
	})
	return out, wrap(err)
}

// poolExhausted reports whether all of the pool's connections are in use.
func (s *Store) poolExhausted() bool {
	stat := s.pool.Stat()
	return stat.AcquiredConns() >= stat.MaxConns()
}
