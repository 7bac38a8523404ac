package postgres

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

const blockerPoll = 500 * time.Millisecond

// blocker is a session that holds up another one. Every role may read these
// fields. The session's query is left out, because it can contain secrets.
type blocker struct {
	PID         int32
	User        string
	Application string
	Transaction string // the virtual transaction ID
}

// namedSession returns a copy of cfg for one kind of schema change. Its name identifies
// the session even behind a pooler, where the process ID is unknown.
func namedSession(cfg *pgx.ConnConfig, name string) *pgx.ConnConfig {
	cfg = cfg.Copy()
	cfg.DefaultQueryExecMode = pgx.QueryExecModeExec // a pooler may not support prepared statements
	cfg.RuntimeParams["application_name"] = name
	return cfg
}

// withConnection runs f on a connection outside the pool.
func withConnection(ctx context.Context, cfg *pgx.ConnConfig, f func(conn *pgx.Conn) error) error {
	conn, err := openConnection(ctx, cfg)
	if err != nil {
		return err
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }() // f has committed its work
	if err := prepareSession(ctx, conn); err != nil {
		return err
	}
	return f(conn)
}

// withLock runs f while a connection of its own holds an advisory lock, or returns busy.
// The lock belongs to a transaction, so it works behind a pooler.
func withLock(ctx context.Context, cfg *pgx.ConnConfig, key int64, busy error, f func() error) error {
	return withConnection(ctx, cfg, func(lock *pgx.Conn) error {
		// The simple protocol leaves no snapshot open. A concurrent build or detach would wait for one forever.
		tag, err := lock.Exec(ctx, fmt.Sprintf(`%s; SELECT WHERE pg_try_advisory_xact_lock(%d)`, beginMaintenance, key))
		if err != nil {
			return err
		}
		if tag.RowsAffected() == 0 {
			return busy
		}
		defer func() { _, _ = lock.Exec(ctx, `ROLLBACK`) }() // closing the connection also unlocks, but later
		return f()
	})
}

// watchBlockers calls found whenever sessions with the name in cfg wait for a lock,
// until stop returns. It opens no connection for work that ends within blockerPoll.
func watchBlockers(ctx context.Context, cfg *pgx.ConnConfig, found func([]blocker)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var watching sync.WaitGroup
	watching.Go(func() {
		if !sleep(ctx, blockerPoll) {
			return
		}
		// An error only leaves the blockers unnamed.
		_ = withConnection(ctx, cfg, func(conn *pgx.Conn) error {
			for open := true; open; open = sleep(ctx, blockerPoll) {
				blockers, err := collect(ctx, conn, pgx.RowToStructByPos[blocker], blockersSQL)
				if err != nil {
					return err
				}
				if len(blockers) > 0 {
					found(blockers)
				}
			}
			return nil
		})
	})
	return func() {
		cancel()
		watching.Wait()
	}
}

// blockersSQL follows each chain of waiting sessions, because PostgreSQL names only the first waiter
// of a locked row to the others. The sessions that wait for nobody come first.
const blockersSQL = `WITH RECURSIVE chain(pid) AS (
		SELECT unnest(pg_blocking_pids(w.pid)) FROM pg_stat_activity w
		WHERE w.datname = current_database() AND w.application_name = current_setting('application_name') AND w.wait_event_type = 'Lock'
		UNION SELECT unnest(pg_blocking_pids(pid)) FROM chain)
	SELECT b.pid, coalesce(b.usename::text, ''), coalesce(b.application_name, ''), l.virtualtransaction
	FROM chain JOIN pg_stat_activity b ON b.pid = chain.pid JOIN pg_locks l ON l.pid = b.pid AND l.locktype = 'virtualxid' AND l.granted
	WHERE b.application_name IS DISTINCT FROM current_setting('application_name')
	GROUP BY 1, 2, 3, 4 ORDER BY cardinality(pg_blocking_pids(b.pid)), 1`

// awaitBlockers returns when the blockers' transactions have ended, or after limit.
func awaitBlockers(ctx context.Context, cfg *pgx.ConnConfig, blockers []blocker, limit time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	transactions := transactionsOf(blockers)
	// After an error, the caller tries its lock earlier than it needed to.
	_ = withConnection(ctx, cfg, func(conn *pgx.Conn) error {
		for running := true; running && sleep(ctx, blockerPoll); {
			err := conn.QueryRow(ctx, `SELECT EXISTS (SELECT FROM pg_locks WHERE virtualtransaction = ANY($1::text[]))`, transactions).Scan(&running)
			if err != nil {
				return err
			}
		}
		return nil
	})
}

func transactionsOf(blockers []blocker) (transactions []string) {
	for _, b := range blockers {
		transactions = append(transactions, b.Transaction)
	}
	return transactions
}

// logBlockers returns a function for watchBlockers that logs at most once a minute.
func logBlockers(log *slog.Logger, message string) func([]blocker) {
	var logged time.Time
	return func(blockers []blocker) {
		if time.Since(logged) < time.Minute {
			return
		}
		logged = time.Now()
		log.Info(message, "blocked_by", describeBlockers(blockers))
	}
}

func describeBlockers(blockers []blocker) []string {
	var out []string
	for _, b := range blockers {
		out = append(out, fmt.Sprintf("pid %d (user %s, application %s)", b.PID, b.User, b.Application))
	}
	return out
}

// sleep waits for d, and reports whether ctx is still live.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
