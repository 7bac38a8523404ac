package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	lockNotAvailable = "55P03"
	lockedMessage    = "another database session holds a lock on Surehook's data"

	// lockPatience is how long a write waits for a lock in all. It is below writeLimit, so that
	// the error names the cause.
	lockPatience = 25 * time.Second
	// terseLockWait is how long a terseTx or a change waits at a time; see terseLimits.
	terseLockWait = 500 * time.Millisecond
	maxLockPause  = 2 * time.Second // between such waits

	lockCheckEvery = 5 * time.Second
	mostHolders    = 3 // in one error
)

// lockWaitError is the lock timeout of a transaction that has waited only briefly, and was rolled back.
type lockWaitError struct{ error }

func (e lockWaitError) Unwrap() error { return e.error }

func markLockWait(err error) error {
	if err != nil && sqlState(err) == lockNotAvailable {
		return lockWaitError{err}
	}
	return err
}

func isLockWait(err error) bool {
	_, ok := errors.AsType[lockWaitError](err)
	return ok
}

// pauseForLock reports whether a call that has waited so long for a lock should try again.
func (s *Store) pauseForLock(ctx context.Context, waited time.Duration) bool {
	if isNoWait(ctx) || waited >= lockPatience {
		return false
	}
	pause := min(waited/4, maxLockPause)
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < pause+2*terseLockWait {
		return false
	}
	return sleep(ctx, pause) && !s.closed.Load()
}

// lockWatch finds the sessions whose locks keep this node's writes waiting.
type lockWatch struct {
	waited      atomic.Pointer[time.Time] // when a write last gave up on a lock
	leaseLocked atomic.Bool               // the last reap had to skip an expired lease, or a renewal met a lock

	// Only the job uses these.
	previous []lockHolder    // of the last check
	queued   []queuedCommand // likewise
	spare    spareConnection
}

func (w *lockWatch) noteWait() { w.waited.Store(new(time.Now())) }

func (w *lockWatch) waitedWithin(d time.Duration) bool {
	waited := w.waited.Load()
	return waited != nil && time.Since(*waited) < d
}

// lockHolder is a transaction that may be in the way of the store's writes.
type lockHolder struct {
	blocker
	// Likely is false if it may only have called enqueue, or hold an application's advisory lock.
	Likely bool
}

// lockHoldersSQL lists the transactions that are not waiting themselves, oldest first. PostgreSQL
// does not list row locks, but their holder also has a lock on the table.
const lockHoldersSQL = `SELECT a.pid, coalesce(a.usename::text, ''), coalesce(a.application_name, ''), l.virtualtransaction,
		bool_or(l.locktype = 'relation' AND (c.relname, l.mode) <> ('outbox', 'RowExclusiveLock'))
	FROM pg_catalog.pg_locks l JOIN pg_catalog.pg_stat_activity a ON a.pid = l.pid LEFT JOIN pg_catalog.pg_class c ON c.oid = l.relation
	WHERE a.datname = current_database() AND (l.locktype = 'advisory' AND l.mode = 'ExclusiveLock'
		OR c.relnamespace = to_regnamespace($1) AND c.relkind IN ('r', 'p') AND l.mode NOT IN ('AccessShareLock', 'ShareUpdateExclusiveLock'))
		AND cardinality(pg_blocking_pids(a.pid)) = 0
	GROUP BY 1, 2, 3, 4 ORDER BY max(age(a.backend_xid)) DESC NULLS LAST`

// checkLocks ends Surehook's stalled sessions and connections, and fails while another session blocks writes.
func (s *Store) checkLocks(ctx context.Context) error {
	if err := s.endStalledSessions(ctx, stalledAfter); err != nil {
		return err
	}
	if err := s.closeSilentConnections(ctx, lockCheckEvery); err != nil {
		return err
	}
	var leaseErr error
	if s.locks.leaseLocked.Load() {
		leaseErr = s.unlockExpiredLeases(ctx)
	}
	s.append.locked.refresh()
	// A queued command comes first, because it also keeps the holders of other locks from finishing.
	return cmp.Or(s.reportQueuedCommands(ctx), leaseErr, s.reportLockHolders(ctx))
}

// reportLockHolders returns an error that names the transactions which were also open at the previous call.
func (s *Store) reportLockHolders(ctx context.Context) error {
	previous := s.locks.previous
	s.locks.previous = nil
	if !s.locks.waitedWithin(writeLimit) {
		return nil
	}
	holders, err := listSessions(ctx, s, pgx.RowToStructByPos[lockHolder], lockHoldersSQL, s.schema)
	if err != nil {
		return err
	}
	s.locks.previous = holders
	lasting := map[bool][]blocker{}
	for _, h := range holders {
		if slices.Contains(previous, h) {
			lasting[h.Likely] = append(lasting[h.Likely], h.blocker)
		}
	}
	named := lasting[true]
	if named == nil && s.locks.waitedWithin(2*lockCheckEvery) {
		named = lasting[false]
	}
	if named == nil {
		return nil
	}
	return blockedBy("some writes are waiting for a lock", named)
}

// blockedBy returns an error that names sessions. It is for operators, not for API responses.
func blockedBy(what string, blockers []blocker) error {
	if len(blockers) == 0 {
		return unavailable(what, nil)
	}
	names := describeBlockers(blockers[:min(len(blockers), mostHolders)])
	return unavailable(fmt.Sprintf("%s: blocked by the database session with %s", what, strings.Join(names, ", or ")), nil)
}

type noWaitKey struct{}

// noWait returns a context in which a write fails with storage.Locked after a short wait for a lock.
// It carries a request's NoWait through this package's transaction helpers, and never leaves a call.
func noWait(ctx context.Context) context.Context { return context.WithValue(ctx, noWaitKey{}, true) }

func noWaitIf(ctx context.Context, requested bool) context.Context {
	if requested {
		return noWait(ctx)
	}
	return ctx
}

func isNoWait(ctx context.Context) bool { return ctx.Value(noWaitKey{}) != nil }
