package postgres

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
)

// txTries is how often a transaction is begun again that another one got in the
// way of.
const txTries = 10

const (
	readOnlyState   = "25006" // read_only_sql_transaction
	undefinedTable  = "42P01"
	readOnlyMessage = "the database does not accept writes: it is a standby, or read-only (default_transaction_read_only)"
)

// read runs f in one snapshot; each of its statements takes at most readLimit.
func (s *Store) read(ctx context.Context, f func(tx pgx.Tx) error) error {
	return s.readIn(ctx, beginRead, func(_ context.Context, tx pgx.Tx) error { return f(tx) })
}

// readIn is read with its own statements to begin the transaction.
func (s *Store) readIn(ctx context.Context, begin string, f func(ctx context.Context, tx pgx.Tx) error) error {
	if s.closed.Load() {
		return errClosed
	}
	ctx, cancel := context.WithTimeout(ctx, readLimit)
	defer cancel()
	begin += s.incarnation.Load().sameStore
	return wrap(s.again(ctx, func() error {
		return s.tryRead(ctx, begin, func(tx pgx.Tx) error { return f(ctx, tx) })
	}))
}

// change runs f in a transaction and waits for its commit, whatever becomes of
// ctx: an answer "unknown" would be worse than a late one. f may run more than
// once, each time from the start. When the connection breaks during the commit
// the answer is unknown all the same, and an error.
func (s *Store) change(ctx context.Context, f func(ctx context.Context, tx pgx.Tx) error) error {
	if s.closed.Load() {
		return errClosed
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), writeLimit)
	defer cancel()
	return wrap(s.again(ctx, func() error {
		begin := s.incarnation.Load().beginWrite + `; SET LOCAL lock_timeout = ` + terseLockTimeout
		return markLockWait(s.transactionWith(ctx, begin, func(tx pgx.Tx) error { return f(ctx, tx) }))
	}))
}

// again is withShare, and repeats f after a lockWaitError, unless the request has NoWait or has no time
// left. Between tries it holds no connection and no lock, so that calls for other rows get their turn.
func (s *Store) again(ctx context.Context, f func() error) error {
	began := time.Now()
	for {
		err := s.withShare(ctx, f)
		if err == nil || sqlState(err) != lockNotAvailable {
			return err
		}
		s.locks.noteWait()
		if !isLockWait(err) || !s.pauseForLock(ctx, time.Since(began)) {
			return err
		}
	}
}

// withShare is retry, and runs f once more if the database has a new incarnation. Every query
// of a request passes through it, and first waits for the request's share of the pool.
func (s *Store) withShare(ctx context.Context, f func() error) error {
	release, err := s.shares.Acquire(ctx)
	if err != nil {
		return unavailable("the database is busy", err)
	}
	defer release()
	in := s.incarnation.Load()
	err = s.retry(ctx, f)
	if !fenced(err) {
		return err
	}
	if err := s.rejoin(ctx, in); err != nil {
		return err
	}
	return s.retry(ctx, f)
}

// retry runs f until no other transaction gets in its way, and no connection
// that broke while nobody looked: what it was to send last was never sent, so a
// transaction on it is over. A row for which
// there is no partition yet (the clock has jumped) waits for it to be made.
func (s *Store) retry(ctx context.Context, f func() error) error {
	made := false
	for try := 1; ; try++ {
		err := f()
		if sqlState(err) == diskFullState {
			s.reserve.release(ctx, workReserve)
		}
		if sqlState(err) == "23514" && !made {
			made = true
			if err := s.ensurePartitions(ctx); err != nil {
				return err
			}
			continue
		}
		if err == nil || try == txTries || !contended(err) && !s.unnamed(err) && !pgconn.SafeToRetry(err) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(time.Duration(try) * 5 * time.Millisecond):
		}
	}
}

// do runs one statement in a write transaction of its own, in one round trip.
func (s *Store) do(ctx context.Context, sql string, args ...any) error {
	return s.again(ctx, func() error {
		b := &pgx.Batch{}
		b.Queue(sql, args...)
		return s.terse(ctx, func(tx *terseTx) error { return tx.last(ctx, b) })
	})
}

// maintain is do for a statement that may take any amount of time.
func (s *Store) maintain(ctx context.Context, sql string, args ...any) error {
	return pgx.BeginTxFunc(ctx, s.pool, pgx.TxOptions{BeginQuery: beginMaintenance}, func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, sql, args...)
		return err
	})
}

// contended tells errors of transactions that another one got in the way of:
// nothing was changed, and the same may succeed now.
func contended(err error) bool {
	switch sqlState(err) {
	case "40001", "40P01": // serialization_failure, deadlock_detected
		return true
	}
	return errors.Is(err, errInTheWay)
}

// errInTheWay is our own word for it.
var errInTheWay = admin.ErrRetry

// unnamed tells errors of prepared statements that a pooler in transaction mode
// has sent to another session, and does without them from then on: a statement
// is then described once and sent whole each time, which costs a quarter more.
func (s *Store) unnamed(err error) bool {
	switch sqlState(err) {
	case "26000", "42P05": // invalid_sql_statement_name, duplicate_prepared_statement
	default:
		return false
	}
	if !s.pooled.Swap(true) {
		s.log.Info("detected a connection pooler in transaction mode; continuing without prepared statements")
		s.pool.Reset()
	}
	return true
}

func sqlState(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

func isConnectError(err error) bool {
	_, ok := errors.AsType[*pgconn.ConnectError](err)
	return ok
}

// gone tells errors after which nobody knows what the server did.
func gone(err error) bool {
	if err == nil || pgconn.SafeToRetry(err) {
		return false
	}
	if errors.Is(err, errUnconfirmed) {
		return true
	}
	if isConnectError(err) {
		return false // nothing was asked of it
	}
	if state := sqlState(err); state != "" {
		// The server said it itself, and rolled back; but not when it was told to go.
		return strings.HasPrefix(state, "57P") || strings.HasPrefix(state, "08")
	}
	return broken(err)
}

// broken tells errors of the connection rather than of what went over it.
func broken(err error) bool {
	_, network := errors.AsType[net.Error](err)
	return network || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, net.ErrClosed) ||
		errors.Is(err, pgconn.ErrConnClosed) || errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) || pgconn.Timeout(err)
}

var (
	errClosed   = surehook.Errorf(surehook.Stopping, "the store is closed")
	errReadOnly = unavailable(readOnlyMessage, nil)
)

func unavailable(message string, cause error) error {
	return surehook.Errorf(surehook.Unavailable, "%s", message).WithCause(cause)
}

// wrap gives an error of the driver our code.
func wrap(err error) error {
	if err == nil {
		return nil
	}
	if _, ok := errors.AsType[*surehook.Error](err); ok {
		return err
	}
	state := sqlState(err)
	class := ""
	if len(state) == 5 {
		class = state[:2]
	}
	switch {
	case state == readOnlyState:
		return unavailable(readOnlyMessage, err)
	case failedOn(err, storeFenceSetting):
		return errOtherStore
	case fenced(err):
		return unavailable("the database was restarted or restored; try again", err)
	case state == undefinedTable || state == "3F000" || state == "3D000": // undefined table, schema or database
		return unavailable("the database or one of Surehook's tables is missing; a restore may be in progress", err)
	case state == "22021":
		return surehook.Errorf(surehook.InvalidRequest, "the request is invalid: a string contains U+0000 or is not UTF-8").WithCause(err)
	case state == diskFullState:
		return storage.DiskFull(unavailable("the database's disk is full", err))
	case state == "53200":
		return unavailable("the database is out of memory, or its lock table is full (max_locks_per_transaction)", err)
	case isLockWait(err):
		return storage.Locked(unavailable(lockedMessage, err))
	case state == lockNotAvailable:
		return unavailable(lockedMessage, err)
	case class == "40" || state == "57014" || class == "25":
		return unavailable("the database is busy", err)
	case class == "53":
		return unavailable("the database has reached its connection limit", err)
	case state == dataCorrupted || state == "XX002": // index_corrupted
		return unavailable("the database reports a damaged table or index; see its log", err)
	case class == "57" || class == "58" || class == "08" || class == "XX":
		return unavailable("the database is shutting down or restarting", err)
	case state == "42501":
		return unavailable("the database denied a permission; check the role's privileges, and who owns Surehook's tables", err)
	case class == "28":
		return unavailable("the database rejected the login; check the user and password", err)
	case state != "" && isConnectError(err): // such as ALLOW_CONNECTIONS false, or a login trigger's error
		return unavailable("the database refused the connection; see its log", err)
	case state != "":
		return surehook.Errorf(surehook.Internal, "the store failed").WithCause(err)
	case errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded):
		return unavailable("the database is not responding", err)
	}
	if _, ok := errors.AsType[net.Error](err); ok {
		return unavailable("the database can't be reached", err)
	}
	if isConnectError(err) {
		return unavailable("the database can't be reached", err)
	}
	if broken(err) || pgconn.SafeToRetry(err) {
		return unavailable("the connection to the database was lost", err)
	}
	return surehook.Errorf(surehook.Internal, "the store failed").WithCause(err)
}

func notFound(what string) error {
	return surehook.Errorf(surehook.NotFound, "no such %s", what)
}

func conflict(message string) error { return surehook.Errorf(surehook.Conflict, "%s", message) }

// millis is how times are stored; the zero time is 0.
func millis(t time.Time) int64 {
	if t.IsZero() {
		return 0
	}
	return t.UnixMilli()
}

func at(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms).UTC()
}

// now is the database's time.
func (s *Store) now(ctx context.Context, tx querier) (ms int64, err error) {
	err = tx.QueryRow(ctx, s.q(`SELECT surehook.clock()`)).Scan(&ms)
	return ms, err
}
