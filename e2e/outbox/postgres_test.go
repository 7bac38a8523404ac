package outbox_test

import (
	"database/sql"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/outboxtest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// startPostgres starts a server on which nothing happens by itself.
func startPostgres(t *testing.T) (*pgserver.Server, *table) {
	t.Helper()
	testkit.NeedsPostgres(t)
	server, err := pgserver.Start(t.Context(), pgserver.Config{Settings: map[string]string{"autovacuum": "off", "fsync": "off"}})
	check(t, err)
	t.Cleanup(func() { check(t, server.Close()) })
	return server, newTable(t, outboxtest.OnPostgres(t, server.DSN("postgres")))
}

func TestPostgresStandbyAndLossyFailover(t *testing.T) {
	t.Parallel()
	primaryServer, primary := startPostgres(t)
	primary.Insert(event("waiting"))
	standbyServer, err := primaryServer.Standby(t.Context(), pgserver.Config{})
	check(t, err)
	t.Cleanup(func() { check(t, standbyServer.Close()) })
	standby := &table{Database: outboxtest.OnPostgres(t, standbyServer.DSN("postgres")), t: t}

	network := newProxy(t, standby.URL)
	promote := func() { check(t, standbyServer.Promote(t.Context())) }
	s := wrongSetup{url: network.url, reason: "setup", remedy: "primary", correct: promote}.expectStopsUntilCorrected(t, standby)

	// The servers have diverged. The old primary still has the drained row, and gives the
	// number of the row that Surehook holds to another.
	s.store.set(holdWrites)
	standby.insertAs(100, event("held"))
	s.store.awaitWrites(t, 1)
	primary.insertAs(100, event("same_number"))
	network.redirect(parseURL(t, primary.URL).Host)
	s.store.release()
	primary.awaitEmpty()
	s.expectEvents("waiting", "held", "same_number")
}

// Such a database stores any bytes, and fails a query that has to convert them to UTF-8.
func TestInvalidTextInSQLASCIIBlocksNothing(t *testing.T) {
	onKinds(t, []string{postgres}, func(t *testing.T, admin *table) {
		name := admin.Name + "_ascii"
		admin.Exec("CREATE DATABASE " + name + " ENCODING 'SQL_ASCII' LOCALE 'C' TEMPLATE template0")
		db := newTable(t, outboxtest.OnPostgres(t, admin.urlOf(name)))
		db.Exec(`INSERT INTO surehook_outbox (event) VALUES (E'{"type":"latin1","data":"\xe9"}')`)
		db.Insert(event("good"))
		s := newServer(t, db.URL).start()
		db.awaitRows(0, 1)
		s.expectEvents("good")
	})
}

func TestPostgresOverTLS(t *testing.T) {
	t.Parallel()
	server, db := startPostgres(t)
	// The server writes its own files, because it may run as another user and must own its key.
	write := func(name, text string) {
		db.Exec(fmt.Sprintf("COPY (SELECT string_to_table('%s', E'\\n')) TO PROGRAM 'cat > %s'", text, name))
	}
	c := newCertificate(t)
	for _, path := range []string{c.file, c.keyFile} {
		text, err := os.ReadFile(path)
		check(t, err)
		write(filepath.Base(path), string(text))
	}
	url := db.readerURL(readerPrivileges...)
	write("pg_hba.conf", fmt.Sprintf("hostssl all %[1]s all scram-sha-256\nhost all %[1]s all reject\nhost all all all trust", db.reader()))
	check(t, server.SetSettings(t.Context(), map[string]string{"ssl": "on"}))
	checkTLS(t, db, c, url, "sslmode=require")
}

func TestPostgresThroughPgBouncer(t *testing.T) {
	onKinds(t, []string{postgres}, func(t *testing.T, db *table) {
		pooled := pgserver.Pooler(t, db.strictReaderURL())
		neighbor, err := sql.Open("pgx", pooled+"&default_query_exec_mode=simple_protocol")
		check(t, err)
		t.Cleanup(func() { _ = neighbor.Close() })
		s := newServer(t, pooled).start()

		// Each round occupies the server connection that Surehook used last, so that it gets another.
		const rounds = 4
		for round := 1; round <= rounds; round++ {
			db.Insert(event("pooled"), badRow)
			db.awaitRows(0, round)
			tx, err := neighbor.BeginTx(t.Context(), nil)
			check(t, err)
			var state string
			check(t, tx.QueryRow(sessionState).Scan(&state))
			if state != "" {
				t.Errorf("a pooled connection has %s, want no session state", state)
			}
		}
		checkRefusalList(t, db, s)
		s.expectEvents(slices.Repeat([]string{"pooled"}, rounds)...)
		if got := s.status().Get("last_error").Str; got != "" {
			t.Errorf("the source had the error %q, want none", got)
		}
	})
}

// sessionState leaves out the settings that PgBouncer restores for each client.
const sessionState = `SELECT coalesce(string_agg(name, ', '), '') FROM (
	SELECT name FROM pg_settings WHERE source = 'session'
		AND name NOT IN ('application_name', 'client_encoding', 'DateStyle', 'TimeZone', 'standard_conforming_strings')
	UNION ALL SELECT 'the prepared statement ' || name FROM pg_prepared_statements
	UNION ALL SELECT 'a channel' FROM pg_listening_channels()
	UNION ALL SELECT 'an advisory lock' FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()) AS state`
