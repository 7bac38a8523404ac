package postgres

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"strings"

	"github.com/jackc/pgx/v5"
)

// adaptToServer inspects the settings that a transaction cannot override. It adds
// startup parameters to cfg where they help, and otherwise warns or refuses.
func adaptToServer(ctx context.Context, conn *pgx.Conn, cfg *pgx.ConnConfig, log *slog.Logger) error {
	var encoding string
	var charBytes int
	var disabled []string
	// Neon turns fsync off on its compute nodes, because a commit waits for its storage service instead.
	err := pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{BeginQuery: beginRead}, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, `SELECT getdatabaseencoding()::text, pg_encoding_max_length(pg_char_to_encoding(getdatabaseencoding())),
			ARRAY(SELECT name FROM unnest(ARRAY['fsync', 'full_page_writes', 'autovacuum']) name WHERE current_setting(name) = 'off'
				AND (name = 'autovacuum' OR coalesce(current_setting('neon.timeline_id', true), '') = ''))`,
			pgx.QueryExecModeExec).Scan(&encoding, &charBytes, &disabled)
	})
	if err != nil {
		return wrap(err)
	}
	for _, name := range disabled {
		log.Warn("PostgreSQL runs with "+name+" = off: "+riskIfOff[name], "setting", name)
	}
	// Poolers track these parameters for each client, and reject most others.
	require := func(name, value string) {
		if !strings.HasPrefix(conn.PgConn().ParameterStatus(name), value) {
			maps.DeleteFunc(cfg.RuntimeParams, func(given, _ string) bool { return strings.EqualFold(given, name) })
			cfg.RuntimeParams[name] = value
		}
	}
	require("DateStyle", "ISO")
	require("standard_conforming_strings", "on")
	switch {
	case encoding == "UTF8" || encoding == "SQL_ASCII":
		require("client_encoding", "UTF8")
	case charBytes == 1 || conn.PgConn().ParameterStatus("client_encoding") == "UTF8":
		// A single-byte encoding stores UTF-8 unconverted. Another client encoding
		// would change the meaning of existing rows.
		log.Warn("the database's encoding is not UTF8: non-ASCII text may be refused, or misread if it is enqueued through SQL", "server_encoding", encoding)
	default:
		return fmt.Errorf("the database's encoding is %s; use a database created with ENCODING 'UTF8'", encoding)
	}
	return nil
}

var riskIfOff = map[string]string{
	"fsync":            "a power failure can lose accepted events",
	"full_page_writes": "a power failure can corrupt the database, unless the storage writes pages atomically",
	"autovacuum":       "the queue tables grow and slow down, unless they are vacuumed regularly",
}

// prepareSession turns off default timeouts for idle connections and for statements
// outside a transaction, such as DETACH PARTITION CONCURRENTLY. It also makes the server drop
// the connection a minute after this host has vanished. It leaves a pooler's
// shared sessions alone: a pooler reports a process id that is not the backend's.
func prepareSession(ctx context.Context, conn *pgx.Conn) error {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	_, err := conn.Exec(ctx, fmt.Sprintf(`SELECT set_config(name, value, false)
		FROM (VALUES ('statement_timeout', '0'), ('lock_timeout', '0'), ('transaction_timeout', '0'), ('idle_session_timeout', '0'),
			('tcp_keepalives_idle', '30'), ('tcp_keepalives_interval', '10'), ('tcp_keepalives_count', '3'), ('tcp_user_timeout', '60000')) x(name, value)
		WHERE current_setting(name, true) <> value AND pg_backend_pid() = %d`, conn.PgConn().PID()))
	return err
}

// autocommitReady marks a connection's data after prepareAutocommit has changed its session.
const autocommitReady = "surehook_autocommit"

// prepareAutocommit sets for a session what a write outside a transaction depends on; see begin.go.
// Like prepareSession, it leaves a pooler's sessions alone.
func prepareAutocommit(ctx context.Context, conn *pgx.Conn) error {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	tag, err := conn.Exec(ctx, fmt.Sprintf(`SELECT set_config('default_transaction_isolation', 'read committed', false), set_config('jit', 'off', false),
		set_config('statement_timeout', '30s', false), set_config('lock_timeout', `+terseLockTimeout+`, false), set_config('idle_in_transaction_session_timeout', '10s', false)
		WHERE pg_backend_pid() = %d`, conn.PgConn().PID()))
	if err == nil && tag.RowsAffected() == 1 {
		conn.PgConn().CustomData()[autocommitReady] = true
	}
	return err
}
