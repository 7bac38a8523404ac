package traffic

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"

	_ "github.com/jackc/pgx/v5/stdlib"       // the driver "pgx"
	_ "github.com/ncruces/go-sqlite3/driver" // the driver "sqlite3"

	"github.com/surehook/surehook/internal/server/broker/outbox"
	"github.com/surehook/surehook/internal/source"
	"github.com/surehook/surehook/internal/testkit/mysqlserver"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

const fillBatch = 1000 // rows per statement

// appDatabase is an application's own database, with an outbox table and durable commits.
type appDatabase struct {
	kind   string
	url    string // for Surehook
	db     *sql.DB
	remove func() error
}

// withAppDatabase starts a database, calls use and removes the database.
func withAppDatabase(ctx context.Context, kind string, use func(*appDatabase) error) (err error) {
	a := &appDatabase{kind: kind, remove: func() error { return nil }}
	defer func() { err = errors.Join(err, a.remove()) }()
	start := map[string]func(context.Context) error{source.Postgres: a.startPostgres, source.MySQL: a.startMySQL, source.SQLite: a.openSQLite}
	if err := start[kind](ctx); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, a.db.Close()) }()
	a.db.SetMaxIdleConns(outboxCallers)
	if err := a.createTable(ctx); err != nil {
		return err
	}
	return use(a)
}

// sharedAppDatabase adds an outbox table to an existing PostgreSQL database. The caller closes its db.
func sharedAppDatabase(ctx context.Context, dsn string) (*appDatabase, error) {
	const connections = 4
	db, err := sql.Open("pgx", dsn)
	if err != nil {
		return nil, err
	}
	db.SetMaxOpenConns(connections)
	db.SetMaxIdleConns(connections)
	a := &appDatabase{kind: source.Postgres, url: dsn, db: db}
	if err := a.createTable(ctx); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return a, nil
}

func (a *appDatabase) createTable(ctx context.Context) error {
	schema, err := outbox.Schema(a.kind, source.DefaultTable)
	if err != nil {
		return err
	}
	if _, err := a.db.ExecContext(ctx, schema); err != nil {
		return fmt.Errorf("creating the outbox table: %w", err)
	}
	return nil
}

func (a *appDatabase) startPostgres(ctx context.Context) error {
	server, err := pgserver.Start(ctx, pgserver.Config{})
	if err != nil {
		return err
	}
	a.remove = server.Close
	a.url = server.DSN("postgres")
	a.db, err = sql.Open("pgx", a.url)
	return err
}

func (a *appDatabase) startMySQL(ctx context.Context) error {
	// These undo the small redo log that the tests use: 96 MB is MariaDB's default, and 100 MB MySQL's.
	option := "--innodb-log-file-size=96M"
	if os.Getenv(mysqlserver.BinEnv) != "" {
		option = "--innodb-redo-log-capacity=100M"
	}
	server, err := mysqlserver.Start(ctx, mysqlserver.Config{Options: []string{option}})
	if err != nil {
		return err
	}
	a.remove = server.Close
	if err := server.Exec(ctx, "CREATE DATABASE app"); err != nil {
		return err
	}
	a.url = server.URL("app")
	a.db, err = server.Open("app")
	return err
}

func (a *appDatabase) openSQLite(context.Context) error {
	dir, err := os.MkdirTemp("", "surehook-app-")
	if err != nil {
		return err
	}
	a.remove = func() error { return os.RemoveAll(dir) }
	path := filepath.Join(dir, "app.db")
	a.url = "sqlite://" + path
	if a.db, err = sql.Open("sqlite3", "file:"+path+"?_pragma=busy_timeout(60000)&_pragma=journal_mode(wal)"); err != nil {
		return err
	}
	a.db.SetMaxOpenConns(1) // data_version compares only within a connection
	return nil
}

// millisAgo is each database's expression for the time that was age milliseconds ago.
var millisAgo = map[string]string{
	source.Postgres: "now() - age * interval '1 ms'",
	source.MySQL:    "now(6) - INTERVAL age * 1000 MICROSECOND",
	source.SQLite:   "strftime('%Y-%m-%d %H:%M:%f', 'now', (-age / 1000.0) || ' seconds')",
}

// fill inserts the batch route's event as rows 1 to count. Their times are a millisecond
// apart, as with separate transactions, because an event's ID depends on its row's time.
func (a *appDatabase) fill(ctx context.Context, count int) error {
	numbers := make([]string, fillBatch)
	for i := range numbers {
		numbers[i] = fmt.Sprintf("(%d)", i+1)
	}
	if _, err := a.db.ExecContext(ctx, "CREATE TABLE numbers (n int); INSERT INTO numbers VALUES "+strings.Join(numbers, ",")); err != nil {
		return err
	}
	const insert = `INSERT INTO surehook_outbox (id, event, created_at)
		SELECT %d + n, '%s', %s FROM (SELECT n, %d - n AS age FROM numbers) batch WHERE age >= 0`
	for done := 0; done < count; done += fillBatch {
		if _, err := a.db.ExecContext(ctx, fmt.Sprintf(insert, done, intakeEvent, millisAgo[a.kind], count-done)); err != nil {
			return err
		}
	}
	return nil
}

// deleted returns how many of the count rows of fill are gone. It starts after the rows that
// are known to be gone, because skipping deleted rows would take CPU time from the reader.
func (a *appDatabase) deleted(ctx context.Context, known, count int) (n int, err error) {
	query := fmt.Sprintf("SELECT coalesce(min(id) - 1, %d) FROM surehook_outbox WHERE id > %d", count, known)
	err = a.db.QueryRowContext(ctx, query).Scan(&n)
	return n, err
}

// insertAll commits each event in a transaction of its own.
func (a *appDatabase) insertAll(ctx context.Context, next func() *event) error {
	insert := "INSERT INTO surehook_outbox (event) VALUES (?)"
	if a.kind == source.Postgres {
		insert = strings.Replace(insert, "?", "$1", 1)
	}
	return sendAll(ctx, next, func(e *event) error {
		body := fmt.Sprintf(`{"type":%q,"tenant_id":%q,"data":%s%s}}`, eventType, e.tenant, appendDataStart(nil, e), e.payload())
		_, err := a.db.ExecContext(ctx, insert, body)
		return err
	})
}

// activity is what a database has counted since it started.
type activity struct{ reads, writes float64 }

func (a *appDatabase) activity(ctx context.Context) (counted activity, err error) {
	switch a.kind {
	case source.Postgres:
		const query = "SELECT seq_scan + idx_scan, n_tup_upd + n_tup_del FROM pg_stat_user_tables WHERE relname = 'surehook_outbox'"
		err = a.db.QueryRowContext(ctx, query).Scan(&counted.reads, &counted.writes)
	case source.MySQL:
		var readErr, writeErr error
		counted.reads, readErr = a.sumStatus(ctx, "^Com_select$")
		counted.writes, writeErr = a.sumStatus(ctx, "^Com_(insert|update|delete)")
		err = errors.Join(readErr, writeErr)
	default:
		counted.reads = math.NaN() // SQLite does not show another process's reads
		err = a.db.QueryRowContext(ctx, "PRAGMA data_version").Scan(&counted.writes)
	}
	return counted, err
}

// sumStatus adds MySQL's counters whose names match a regular expression.
func (a *appDatabase) sumStatus(ctx context.Context, pattern string) (sum float64, err error) {
	rows, err := a.db.QueryContext(ctx, "SHOW GLOBAL STATUS WHERE Variable_name REGEXP '"+pattern+"'")
	if err != nil {
		return 0, err
	}
	defer func() { _ = rows.Close() }() // Err reports a failure
	for rows.Next() {
		var name string
		var value float64
		if err := rows.Scan(&name, &value); err != nil {
			return 0, err
		}
		sum += value
	}
	return sum, rows.Err()
}
