package postgres

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// dropLock is held by the node that drops a partition. Two that detach the same one can deadlock.
const dropLock = indexLock + 1

const (
	// detachLimit outlasts the store's own reads, which a detach waits for.
	detachLimit = readLimit + time.Second

	// A day is overdue if it has been removable for dropOverdue, which leaves time for a nightly backup,
	// and this process has tried for dropBlockedFor, because a shorter period makes old days removable.
	dropOverdue    = 6 * time.Hour
	dropBlockedFor = 50 * time.Second
)

var errDropping = errors.New("another node is dropping a partition")

// postponedError says that other sessions are in the way of a drop, which a later run can resume.
type postponedError struct{ blockers []blocker }

func (e *postponedError) Error() string {
	return fmt.Sprint("the removal of a partition is postponed; blocked by ", describeBlockers(e.blockers))
}

const (
	sessionsSQL = `SELECT a.pid, coalesce(a.usename::text, ''), coalesce(a.application_name, ''), '' FROM pg_catalog.pg_stat_activity a
		WHERE a.datname = current_database() AND `

	// dumpsSQL finds pg_dump by its name, because it lists the tables before it locks them. A pooler's
	// session keeps that name after the dump, so it must also have a snapshot or be about to take one.
	dumpsSQL = sessionsSQL + `a.application_name = 'pg_dump' AND (a.backend_xmin IS NOT NULL OR a.backend_start > clock_timestamp() - interval '1 s')`

	advisoryHoldersSQL = sessionsSQL + `a.pid IN (SELECT pid FROM pg_catalog.pg_locks
		WHERE locktype = 'advisory' AND objsubid = 1 AND granted AND (classid::bigint << 32 | objid::bigint) = $1)`
)

// dropDay removes a day's partition, or returns a postponedError within seconds.
func (s *Store) dropDay(ctx context.Context, table string, day int64) error {
	err := withLock(ctx, namedSession(s.connConfig(), "surehook retention lock"), dropLock, errDropping, func() error {
		return s.dropPartition(ctx, partition{table, day})
	})
	if !errors.Is(err, errDropping) {
		return err
	}
	holders, err := list(ctx, s, pgx.RowToStructByPos[blocker], advisoryHoldersSQL, int64(dropLock))
	if err != nil {
		return err
	}
	return &postponedError{holders}
}

// dropPartition needs dropLock.
func (s *Store) dropPartition(ctx context.Context, p partition) error {
	cfg := namedSession(s.connConfig(), "surehook retention")
	var blockers []blocker
	stop := watchBlockers(ctx, cfg, func(found []blocker) { blockers = found })
	err := withConnection(ctx, cfg, func(conn *pgx.Conn) error {
		return (&partitionDrop{conn: conn, schema: s.schema}).run(ctx, p)
	})
	stop()
	switch sqlState(err) {
	case lockNotAvailable, "57014", "40P01": // query_canceled, deadlock_detected
		return &postponedError{blockers}
	}
	return err
}

// partitionDrop is the work of dropPartition, on a connection outside the pool.
type partitionDrop struct {
	conn   *pgx.Conn
	schema string // quoted
}

// run may follow a run that stopped at any step.
func (d *partitionDrop) run(ctx context.Context, p partition) error {
	if err := checkNoDump(ctx, d.conn); err != nil {
		return err
	}
	parent := d.schema + "." + p.table
	name := d.schema + "." + p.name()
	if err := d.finishDetach(ctx, parent); err != nil {
		return err
	}
	var attached, exists bool
	err := d.conn.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_inherits WHERE inhrelid = to_regclass($1)), to_regclass($1) IS NOT NULL`, name).Scan(&attached, &exists)
	if err != nil || !exists {
		return err
	}
	if attached {
		if err := d.detach(ctx, parent, name); err != nil {
			return err
		}
	}
	return d.changeLocked(ctx, name, `DROP TABLE `+name)
}

// finishDetach completes an interrupted detach of any day, because a table may have only one.
func (d *partitionDrop) finishDetach(ctx context.Context, parent string) error {
	pending, err := collect(ctx, d.conn, pgx.RowTo[string],
		`SELECT format('%s.%I', relnamespace::regnamespace, relname) FROM pg_inherits JOIN pg_class ON oid = inhrelid
		WHERE inhparent = to_regclass($1) AND inhdetachpending`, parent)
	if err != nil || len(pending) == 0 {
		return err
	}
	return d.changeLocked(ctx, pending[0], fmt.Sprintf(`ALTER TABLE %s DETACH PARTITION %s FINALIZE`, parent, pending[0]))
}

// detach cancels its statement after detachLimit. The statement cannot run in a transaction,
// so a lock timeout would not work behind a pooler.
func (d *partitionDrop) detach(ctx context.Context, parent, name string) error {
	ctx, cancel := context.WithTimeout(ctx, writeLimit) // if the cancel request is lost
	defer cancel()
	canceled := make(chan struct{})
	timer := time.AfterFunc(detachLimit, func() {
		defer close(canceled)
		_ = d.conn.PgConn().CancelRequest(ctx) // see above
	})
	_, err := d.conn.Exec(ctx, fmt.Sprintf(`ALTER TABLE %s DETACH PARTITION %s CONCURRENTLY`, parent, name))
	if !timer.Stop() {
		<-canceled
	}
	return err
}

// changeLocked runs a statement that needs a partition's exclusive lock. It takes the lock first:
// waiting for it with the parent locked would block new partitions, and a dump may begin meanwhile.
func (d *partitionDrop) changeLocked(ctx context.Context, name, sql string) error {
	return pgx.BeginTxFunc(ctx, d.conn, pgx.TxOptions{BeginQuery: beginSchemaChange}, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `LOCK TABLE `+name); err != nil {
			return err
		}
		if err := checkNoDump(ctx, tx); err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, sql); err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, `SELECT pg_stat_clear_snapshot()`); err != nil {
			return err
		}
		return checkNoDump(ctx, tx)
	})
}

// checkNoDump returns a postponedError while pg_dump runs in this database.
func checkNoDump(ctx context.Context, q rowsQuerier) error {
	dumps, err := collect(ctx, q, pgx.RowToStructByPos[blocker], dumpsSQL)
	if err != nil || len(dumps) == 0 {
		return err
	}
	return &postponedError{dumps}
}

// postponement is the day that retention could not drop in its latest run.
type postponement struct {
	day    int64
	since  time.Time
	logged time.Time
}

// postponeDrop notes that a day which ended before the cutoff stays. It returns an error once the day is overdue.
func (s *Store) postponeDrop(day int64, cutoff time.Time, reason string, blockers []blocker) error {
	p := postponement{day: day, since: time.Now()}
	if last := s.days.postponed.Load(); last != nil && last.day == day {
		p = *last
	}
	date := at(day * dayMs).Format(time.DateOnly)
	if time.Since(p.logged) >= time.Hour {
		p.logged = time.Now()
		s.log.Info("retention is waiting for another session before it drops a day", "day", date, "reason", reason, "blocked_by", describeBlockers(blockers))
	}
	s.days.postponed.Store(&p)
	if cutoff.Sub(at((day+1)*dayMs)) < dropOverdue || time.Since(p.since) < dropBlockedFor {
		return nil
	}
	return blockedBy(fmt.Sprintf("the events of %s expired more than %.0f hours ago, and cannot be dropped because %s", date, dropOverdue.Hours(), reason), blockers)
}
