package postgres

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
)

// A connection can go silent in the middle of a pipeline or of a result. No timeout of the server
// covers that state, and a proxy that stays up defeats the TCP timeouts. The session would keep
// its locks forever, so the nodes end it.
//
// A session is chosen by its current transaction, and ended by the same statement. That is safe
// behind a pooler, where a process ID says nothing about the client.

// stalledAfter matches the limit for a transaction that is idle.
const stalledAfter = 10 * time.Second

const (
	// awaitsClient is true if the session a has been waiting for its client for $1 milliseconds.
	awaitsClient = `a.wait_event_type = 'Client' AND a.state_change < clock_timestamp() - $1::bigint * interval '1 ms'`

	// mayEnd keeps one forbidden session from failing the whole statement.
	mayEnd = `(pg_has_role(a.usesysid, 'USAGE') OR pg_has_role('pg_signal_backend', 'USAGE'))`

	endSessions = `SELECT a.pid, coalesce(a.usename::text, ''), coalesce(a.application_name, ''), pg_terminate_backend(a.pid)::text
		FROM pg_catalog.pg_stat_activity a WHERE a.datname = current_database() AND ` + mayEnd

	// endStalledSQL reads pg_locks only if a session is stalled.
	endStalledSQL = endSessions + ` AND ` + awaitsClient + ` AND (a.state = 'active' OR a.wait_event = 'ClientWrite')
		AND EXISTS (SELECT FROM pg_catalog.pg_locks WHERE pid = a.pid AND locktype = 'advisory'
			AND (classid, objid, objsubid) = (` + supervisedKey + `, 2) OFFSET 0)`

	// isRecent is true if the transaction of the session a began in the last $1 milliseconds.
	isRecent = `a.xact_start BETWEEN clock_timestamp() - $1::bigint * interval '1 ms' AND clock_timestamp()`

	// locksLeases is true if the transaction of a is among $2, and has locked rows of nodes. It is false
	// for a schema change, and for a node that is freeing or renewing a lease, unless that has stalled.
	locksLeases = `(SELECT bool_and(mode = 'RowShareLock' OR mode = 'RowExclusiveLock' AND (` + awaitsClient + `) IS TRUE) FROM pg_catalog.pg_locks
		WHERE pid = a.pid AND virtualtransaction = ANY($2::text[]) AND relation = 'surehook.nodes'::regclass AND mode <> 'AccessShareLock')`

	endLeaseHoldersSQL = endSessions + ` AND (` + isRecent + `) IS NOT TRUE AND cardinality(pg_blocking_pids(a.pid)) = 0 AND ` + locksLeases
)

// endStalledSessions ends the transactions of any node that have waited for their client for a time.
func (s *Store) endStalledSessions(ctx context.Context, after time.Duration) error {
	return s.endSessions(ctx, "ended database sessions whose connections went silent during a transaction", endStalledSQL, after.Milliseconds())
}

// silentBackendsSQL returns the sessions among $3 that are gone or waiting for their client: for $1
// milliseconds during a statement, which may be a long upload, and for $2 otherwise.
const silentBackendsSQL = `SELECT id FROM unnest($3::text[]) id WHERE NOT EXISTS (SELECT FROM pg_catalog.pg_stat_activity a WHERE ` + backendID + ` = id
	AND (a.wait_event_type = 'Client' AND a.state_change < clock_timestamp()
		- CASE WHEN a.state = 'active' THEN $1::bigint ELSE $2::bigint END * interval '1 ms') IS NOT TRUE)`

// closeSilentConnections fails the calls that wait for a session which is not working for them. The heartbeat
// does not notice a single silent connection, and the worker that uses it would wait for writeLimit.
func (s *Store) closeSilentConnections(ctx context.Context, after time.Duration) error {
	stuck := s.sockets.Load().stuck()
	if len(stuck) == 0 {
		return nil
	}
	silent, err := listSessions(ctx, s, pgx.RowTo[string], silentBackendsSQL, stalledAfter.Milliseconds(), after.Milliseconds(), slices.Collect(maps.Keys(stuck)))
	for _, backend := range silent {
		s.log.Warn("a database connection went silent; closing it", "server", stuck[backend].address)
		_ = stuck[backend].Close() // its user gets the error
	}
	return err
}

func (s *Store) endSessions(ctx context.Context, message, sql string, args ...any) error {
	ended, err := listSessions(ctx, s, pgx.RowToStructByPos[blocker], sql, args...)
	if len(ended) > 0 {
		s.log.Warn(message, "sessions", describeBlockers(ended))
	}
	return err
}

// endLeaseHolders ends the transactions among the blockers of an expired lease that have lasted for a time. The
// blockers also include working transactions of running nodes, and those that the lease's holder waits for.
func (s *Store) endLeaseHolders(ctx context.Context, blockers []blocker, after time.Duration) error {
	return s.endSessions(ctx, "ended database sessions that had locked an expired lease", endLeaseHoldersSQL, after.Milliseconds(), transactionsOf(blockers))
}

// unlockExpiredLeases ends the sessions that keep reap from ending a lease, including those of
// earlier releases. PostgreSQL reveals the holder of a row lock only while somebody waits for it.
func (s *Store) unlockExpiredLeases(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, writeLimit)
	defer cancel()
	cfg := namedSession(s.connConfig(), "surehook expired leases")
	var blockers []blocker
	var endErr error
	stop := watchBlockers(ctx, cfg, func(found []blocker) {
		blockers = found
		endErr = s.endLeaseHolders(ctx, found, stalledAfter)
	})
	err := withConnection(ctx, cfg, func(conn *pgx.Conn) error {
		return pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{BeginQuery: beginWrite + `; SET LOCAL lock_timeout = '3s'`}, func(tx pgx.Tx) error {
			_, err := tx.Exec(ctx, s.q(`SELECT FROM surehook.nodes WHERE `+leaseExpired+` ORDER BY epoch FOR UPDATE`), s.longestLease())
			return err
		})
	})
	stop()
	if sqlState(err) == lockNotAvailable {
		return errors.Join(blockedBy("the deliveries of a node whose lease has expired cannot be released", blockers), endErr)
	}
	if err != nil {
		return wrap(err)
	}
	return s.reap(ctx)
}
