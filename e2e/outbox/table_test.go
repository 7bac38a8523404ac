package outbox_test

import (
	"database/sql"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/server/broker/outbox"
	"github.com/surehook/surehook/internal/testkit/outboxtest"
)

const (
	postgres = outboxtest.Postgres
	mysql    = outboxtest.MySQL
	sqlite   = outboxtest.SQLite
)

// badRow is not JSON.
const badRow = "not an event"

// event returns the smallest valid row. Tests tell their events apart by type.
func event(eventType string) string {
	return fmt.Sprintf(`{"type":%q,"tenant_id":"acme","data":{}}`, eventType)
}

// table is an application's database with an outbox table.
type table struct {
	*outboxtest.Database
	t *testing.T
}

func newTable(t *testing.T, db *outboxtest.Database) *table {
	t.Helper()
	db.CreateTable()
	return &table{Database: db, t: t}
}

// eachTable runs a test in parallel on every kind of database.
func eachTable(t *testing.T, test func(t *testing.T, db *table)) {
	t.Helper()
	onKinds(t, outboxtest.Kinds, test)
}

// eachServerTable is eachTable without SQLite.
func eachServerTable(t *testing.T, test func(t *testing.T, db *table)) {
	t.Helper()
	onKinds(t, []string{postgres, mysql}, test)
}

func onKinds(t *testing.T, kinds []string, test func(t *testing.T, db *table)) {
	t.Helper()
	t.Parallel()
	for _, kind := range kinds {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			test(t, newTable(t, outboxtest.New(t, kind)))
		})
	}
}

// schema returns the SQL that creates an outbox table.
func (db *table) schema(name string) string {
	db.t.Helper()
	schema, err := outbox.Schema(db.Kind, name)
	check(db.t, err)
	return schema
}

// urlOf returns the URL of another database on the same server.
func (db *table) urlOf(name string) string {
	db.t.Helper()
	return changeURL(db.t, db.URL, func(u *url.URL) { u.Path = "/" + name })
}

func (db *table) insertAs(id int, event string) {
	db.t.Helper()
	db.Exec("INSERT INTO surehook_outbox (id, event) VALUES (?, ?)", id, event)
}

// insertMany adds up to 100,000 equal rows with one statement. The values are SQL expressions.
func (db *table) insertMany(count int, columns, values string) {
	db.t.Helper()
	numbers := func(n int) string { // MySQL limits a recursive query to 1,000 steps
		return fmt.Sprintf("(SELECT 1 AS n%s)", strings.Repeat(" UNION ALL SELECT 1", n-1))
	}
	db.Exec(fmt.Sprintf("INSERT INTO surehook_outbox (%s) SELECT %s FROM %s a, %s b, %s c LIMIT %d",
		columns, values, numbers(100), numbers(100), numbers(10), count))
}

// truncate empties the table, and restarts its numbers at 1.
func (db *table) truncate() {
	db.t.Helper()
	db.Exec(map[string]string{
		postgres: "TRUNCATE surehook_outbox RESTART IDENTITY",
		mysql:    "TRUNCATE surehook_outbox",
		sqlite:   "DELETE FROM surehook_outbox; DELETE FROM sqlite_sequence",
	}[db.Kind])
}

// counts returns the numbers of waiting and refused rows.
func (db *table) counts() (waiting, refused int) {
	db.t.Helper()
	check(db.t, db.DB.QueryRow("SELECT count(*) - count(error), count(error) FROM surehook_outbox").Scan(&waiting, &refused))
	return waiting, refused
}

func (db *table) expectRows(wantWaiting, wantRefused int) {
	db.t.Helper()
	if waiting, refused := db.counts(); waiting != wantWaiting || refused != wantRefused {
		db.t.Fatalf("the table has %d waiting and %d refused rows, want %d and %d", waiting, refused, wantWaiting, wantRefused)
	}
}

func (db *table) awaitRows(wantWaiting, wantRefused int) {
	db.t.Helper()
	eventually(func() bool {
		waiting, refused := db.counts()
		return waiting == wantWaiting && refused == wantRefused
	})
	db.expectRows(wantWaiting, wantRefused)
}

func (db *table) awaitEmpty() {
	db.t.Helper()
	db.awaitRows(0, 0)
}

// texts returns the results of a query for one column.
func (db *table) texts(query string) []string {
	db.t.Helper()
	rows, err := db.DB.Query(query)
	check(db.t, err)
	defer func() { _ = rows.Close() }()
	var texts []string
	for rows.Next() {
		var text string
		check(db.t, rows.Scan(&text))
		texts = append(texts, text)
	}
	check(db.t, rows.Err())
	return texts
}

// reasons returns the errors of the refused rows, in the order of their numbers.
func (db *table) reasons() []string {
	db.t.Helper()
	return db.texts("SELECT error FROM surehook_outbox WHERE error IS NOT NULL ORDER BY id")
}

// transaction is a transaction of the application. It is rolled back if the test ends first.
type transaction struct {
	*sql.Tx
	db *table
}

func (db *table) begin(level sql.IsolationLevel) transaction {
	db.t.Helper()
	tx, err := db.DB.BeginTx(db.t.Context(), &sql.TxOptions{Isolation: level})
	check(db.t, err)
	return transaction{Tx: tx, db: db}
}

func (tx transaction) exec(statement string, args ...any) {
	tx.db.t.Helper()
	if _, err := tx.Exec(tx.db.Bind(statement), args...); err != nil {
		tx.db.t.Fatalf("the application's %q should succeed: %v", statement, err)
	}
}

func (tx transaction) insert(event string) {
	tx.db.t.Helper()
	tx.exec("INSERT INTO surehook_outbox (event) VALUES (?)", event)
}

func (tx transaction) commit() {
	tx.db.t.Helper()
	if err := tx.Commit(); err != nil {
		tx.db.t.Fatalf("the application's commit should succeed: %v", err)
	}
}

// readerPassword needs escaping in a URL.
const readerPassword = "reader-s3cret/@"

// reader returns the name of the database's own role for Surehook. Roles belong to the whole server.
func (db *table) reader() string {
	return "reader_" + db.Name[max(0, len(db.Name)-20):]
}

// readerURL creates that role with privileges on the table, and returns its URL.
func (db *table) readerURL(privileges ...string) string {
	db.t.Helper()
	if db.Kind == postgres {
		db.Exec(fmt.Sprintf("CREATE ROLE %s LOGIN PASSWORD '%s'", db.reader(), readerPassword))
	} else {
		db.Exec(fmt.Sprintf("CREATE USER %s IDENTIFIED BY '%s'", db.reader(), readerPassword))
	}
	db.grant(privileges...)
	return changeURL(db.t, db.URL, func(u *url.URL) { u.User = url.UserPassword(db.reader(), readerPassword) })
}

// readerPrivileges are all that Surehook may need.
var readerPrivileges = []string{"SELECT", "UPDATE", "DELETE"}

func readerPrivilegesWithout(missing string) []string {
	return slices.DeleteFunc(slices.Clone(readerPrivileges), func(privilege string) bool { return privilege == missing })
}

func (db *table) grant(privileges ...string) {
	db.t.Helper()
	db.Exec(fmt.Sprintf("GRANT %s ON surehook_outbox TO %s", strings.Join(privileges, ", "), db.reader()))
}
