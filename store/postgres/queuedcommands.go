package postgres

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"
)

// A command that waits for a strong lock makes every later statement on that table wait behind it.
// The transaction in its way may hold only a read lock, which is harmless by itself.

// queuedCommand is a session that holds or has requested a lock that excludes writes, and is waiting.
type queuedCommand struct {
	blocker
	Command string // such as VACUUM; empty if it is unknown
	Table   string
}

// queuedCommandsSQL lists them, the head of the queue first. Only a keyword from a fixed list leaves
// the server, because a query can contain secrets. Another role's query needs pg_read_all_stats.
const queuedCommandsSQL = `SELECT a.pid, coalesce(a.usename::text, ''), coalesce(a.application_name, ''), l.virtualtransaction,
		coalesce(substring(upper(a.query) FROM '^\s*(VACUUM|REINDEX|CLUSTER|ALTER|CREATE|DROP|TRUNCATE|LOCK)\M'), ''),
		min(coalesce(i.indrelid, c.oid)::regclass::text)
	FROM pg_catalog.pg_locks l JOIN pg_catalog.pg_stat_activity a ON a.pid = l.pid JOIN pg_catalog.pg_class c ON c.oid = l.relation
		LEFT JOIN pg_catalog.pg_index i ON i.indexrelid = c.oid
	WHERE a.datname = current_database() AND c.relnamespace = to_regnamespace($1) AND l.locktype = 'relation'
		AND l.mode IN ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock')
		AND cardinality(pg_blocking_pids(a.pid)) > 0
	GROUP BY 1, 2, 3, 4, 5 ORDER BY cardinality(pg_blocking_pids(a.pid)), 1`

// awaitedSQL follows the waits of the session $1 to the sessions that wait for nobody, oldest transaction first.
const awaitedSQL = `WITH RECURSIVE chain(pid) AS (
		SELECT unnest(pg_blocking_pids($1::int)) UNION SELECT unnest(pg_blocking_pids(pid)) FROM chain)
	SELECT a.pid, coalesce(a.usename::text, ''), coalesce(a.application_name, ''), ''
	FROM chain JOIN pg_catalog.pg_stat_activity a ON a.pid = chain.pid
	WHERE cardinality(pg_blocking_pids(a.pid)) = 0 ORDER BY a.xact_start, 1`

// reportQueuedCommands returns an error that names the commands which were also queued at the
// previous call, and the transactions that they wait for.
func (s *Store) reportQueuedCommands(ctx context.Context) error {
	previous := s.locks.queued
	s.locks.queued = nil
	if !s.locks.waitedWithin(writeLimit) && !s.poolExhausted() {
		return nil
	}
	queued, err := listSessions(ctx, s, pgx.RowToStructByPos[queuedCommand], queuedCommandsSQL, s.schema)
	if err != nil {
		return err
	}
	s.locks.queued = queued
	var lasting []string
	for _, command := range queued {
		if !slices.Contains(previous, command) || len(lasting) == mostHolders {
			continue
		}
		awaited, err := listSessions(ctx, s, pgx.RowToStructByPos[blocker], awaitedSQL, command.PID)
		if err != nil {
			return err
		}
		lasting = append(lasting, command.describe(awaited))
	}
	if lasting == nil {
		return nil
	}
	return unavailable("some writes are waiting behind a queued command: "+strings.Join(lasting, "; "), nil)
}

func (c queuedCommand) describe(awaited []blocker) string {
	command := "a command"
	if c.Command != "" {
		command = c.Command
	}
	cause := "another transaction" // a prepared one has no session
	if len(awaited) > 0 {
		cause = "the transaction of " + strings.Join(describeBlockers(awaited[:min(len(awaited), mostHolders)]), ", and of ")
	}
	return fmt.Sprintf("%s on %s, in the database session with %s, waits for %s", command, c.Table, describeBlockers([]blocker{c.blocker})[0], cause)
}
