// Package outboxtest gives tests an application's database, for the outbox table.
package outboxtest

import (
	"database/sql"
	"net/url"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	_ "github.com/jackc/pgx/v5/stdlib"       // the driver "pgx"
	_ "github.com/ncruces/go-sqlite3/driver" // the driver "sqlite3"

	"github.com/surehook/surehook/internal/server/broker/outbox"
	"github.com/surehook/surehook/internal/testkit/mysqlserver"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// The kinds of database.
const (
	Postgres = "postgres"
	MySQL    = "mysql"
	SQLite   = "sqlite"
)

// Table is the outbox table's default name.
const Table = "surehook_outbox"

// Kinds lists every kind of database.
var Kinds = []string{Postgres, MySQL, SQLite}

// Database is an application's database. Its methods fail the test on an error.
type Database struct {
	Kind string
	URL  string  // for Surehook, as an administrator
	Name string  // the database's name, or the file's path on SQLite
	DB   *sql.DB // the application's connections

	t testing.TB
}

// Each runs a subtest with an empty database of each kind.
func Each(t *testing.T, test func(t *testing.T, db *Database)) {
	t.Helper()
	for _, kind := range Kinds {
		t.Run(kind, func(t *testing.T) { test(t, New(t, kind)) })
	}
}

// New returns an empty database in a file or on the shared server. Except on SQLite, it leaves
// the test to make test-all.
func New(t testing.TB, kind string) *Database {
	t.Helper()
	switch kind {
	case Postgres:
		return OnPostgres(t, pgserver.Database(t))
	case MySQL:
		return OnMySQL(t, mysqlserver.Shared(t))
	case SQLite:
		return OnSQLite(t, filepath.Join(t.TempDir(), "app.db"))
	}
	t.Fatalf("the kind of database is %q, want one of %v", kind, Kinds)
	return nil
}

// Connect opens the database at another Database's URL, for example in a child process.
func Connect(t testing.TB, rawURL string) *Database {
	t.Helper()
	u, err := url.Parse(rawURL)
	if err != nil {
		t.Fatal(err)
	}
	switch u.Scheme {
	case MySQL:
		d := &Database{t: t, Kind: MySQL, URL: rawURL, Name: strings.TrimPrefix(u.Path, "/")}
		return d.use(mysqlserver.Connect(u.Host, d.Name))
	case SQLite:
		return OnSQLite(t, u.Path)
	}
	return OnPostgres(t, rawURL)
}

// OnPostgres connects to an existing database.
func OnPostgres(t testing.TB, dsn string) *Database {
	t.Helper()
	d := &Database{t: t, Kind: Postgres, URL: dsn}
	u, err := url.Parse(dsn)
	d.check(err)
	d.Name = strings.TrimPrefix(u.Path, "/")
	return d.use(sql.Open("pgx", dsn))
}

// OnMySQL creates an empty database on a server.
func OnMySQL(t testing.TB, server *mysqlserver.Server) *Database {
	t.Helper()
	return Connect(t, server.URL(server.Database(t)))
}

// OnSQLite opens or creates a file as the manual asks of an application: with WAL, a busy
// timeout and BEGIN IMMEDIATE. The path must be absolute.
func OnSQLite(t testing.TB, path string) *Database {
	t.Helper()
	escaped := (&url.URL{Path: "/" + strings.TrimPrefix(filepath.ToSlash(path), "/")}).EscapedPath()
	d := &Database{t: t, Kind: SQLite, URL: "sqlite://" + escaped, Name: path}
	return d.use(sql.Open("sqlite3", "file:"+escaped+"?_pragma=busy_timeout(60000)&_pragma=journal_mode(wal)&_txlock=immediate"))
}

func (d *Database) use(db *sql.DB, err error) *Database {
	d.t.Helper()
	d.check(err)
	d.t.Cleanup(func() { _ = db.Close() })
	d.check(db.PingContext(d.t.Context()))
	d.DB = db
	return d
}

func (d *Database) check(err error) {
	d.t.Helper()
	if err != nil {
		d.t.Fatal(err)
	}
}

// Bind converts every ? in a statement to the database's own placeholder.
func (d *Database) Bind(statement string) string {
	if d.Kind != Postgres {
		return statement
	}
	for n := 1; strings.Contains(statement, "?"); n++ {
		statement = strings.Replace(statement, "?", "$"+strconv.Itoa(n), 1)
	}
	return statement
}

// Exec runs a statement with ? as placeholders, or several statements without arguments.
func (d *Database) Exec(statement string, args ...any) {
	d.t.Helper()
	if _, err := d.DB.ExecContext(d.t.Context(), d.Bind(statement), args...); err != nil {
		d.t.Fatalf("%.200s: %v", statement, err)
	}
}

// Int returns the result of a query for one integer, with ? as placeholders.
func (d *Database) Int(query string, args ...any) int {
	d.t.Helper()
	var n int
	if err := d.DB.QueryRowContext(d.t.Context(), d.Bind(query), args...).Scan(&n); err != nil {
		d.t.Fatalf("%.200s: %v", query, err)
	}
	return n
}

// CreateTable creates the outbox table with its default name.
func (d *Database) CreateTable() {
	d.t.Helper()
	schema, err := outbox.Schema(d.Kind, Table)
	d.check(err)
	_, err = d.DB.ExecContext(d.t.Context(), schema)
	d.check(err)
}

// Insert adds a row for each event, in order and in one transaction.
func (d *Database) Insert(events ...string) {
	d.t.Helper()
	tx, err := d.DB.BeginTx(d.t.Context(), nil)
	d.check(err)
	defer func() { _ = tx.Rollback() }()
	for _, event := range events {
		_, err := tx.ExecContext(d.t.Context(), d.Bind("INSERT INTO "+Table+" (event) VALUES (?)"), event)
		d.check(err)
	}
	d.check(tx.Commit())
}
