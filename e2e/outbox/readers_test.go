package outbox_test

import (
	"fmt"
	"net/url"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/mysqlserver"
	"github.com/surehook/surehook/internal/testkit/outboxtest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// ownServer returns an outbox table on a new server of a kind.
func ownServer(t *testing.T, kind string) *table {
	t.Helper()
	if kind == mysql {
		return newTable(t, outboxtest.OnMySQL(t, mysqlserver.New(t)))
	}
	_, db := startPostgres(t)
	return db
}

func TestReaderFollowsAMovedDatabase(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{postgres, mysql} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			old := ownServer(t, kind)
			moved := ownServer(t, kind)
			readOnly := "ALTER DATABASE postgres SET default_transaction_read_only = on"
			if kind == mysql {
				readOnly = "SET GLOBAL read_only = ON"
				moved.Exec(fmt.Sprintf("CREATE DATABASE IF NOT EXISTS %s", old.Name))
				moved = &table{Database: outboxtest.Connect(t, moved.urlOf(old.Name)), t: t}
				moved.Exec("DROP TABLE IF EXISTS surehook_outbox")
				moved.CreateTable()
			}
			network := newProxy(t, old.URL)
			s := newServer(t, network.url)
			s.reconnect = time.Second
			s.start()
			old.Insert(event("before"))
			old.awaitEmpty()

			t.Log("the old server still accepts writes")
			network.move(parseURL(t, moved.URL).Host)
			moved.Insert(event("moved"))
			moved.awaitEmpty()

			t.Log("the address leads to a server that has become read-only")
			network.move(parseURL(t, old.URL).Host)
			old.Insert(event("back"))
			old.awaitEmpty()
			old.Exec(readOnly)
			s.awaitFailure("disconnected", "setup", "primary")
			network.move(parseURL(t, moved.URL).Host)
			moved.Insert(event("after"))
			moved.awaitEmpty()
			s.expectEvents("before", "moved", "back", "after")
			s.awaitProblems()
		})
	}
}

func TestReaderKeepsItsConnectionIfTheServerAllowsNoOther(t *testing.T) {
	eachServerTable(t, func(t *testing.T, db *table) {
		network := newProxy(t, db.URL)
		s := newServer(t, network.url)
		s.reconnect = time.Second
		s.start()
		db.Insert(event("first"))
		db.awaitEmpty()
		network.move("")
		accepted := network.accepted.Load()
		testkit.WaitFor(t, patience, "the reader should try to reconnect", func() bool { return network.accepted.Load() >= accepted+3 })
		db.Insert(event("second"))
		db.awaitEmpty()
		if got := s.status().Get("last_error").Str; got != "" {
			t.Errorf("the source had the error %q, want none", got)
		}
	})
}

func needsMarkers(t *testing.T, db *table) {
	t.Helper()
	testkit.Needs(t, "half a minute")
	if db.Kind == sqlite && runtime.GOOS != "linux" {
		t.Skip("a SQLite file has markers only on Linux")
	}
}

// No row passes, so only the markers can show the other reader.
func TestSecondReaderIsAProblemForBoth(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		needsMarkers(t, db)
		first := newServer(t, db.URL).start()
		first.await("lag", 0)
		second := newNode(t, db.URL, enginetest.Database(t)).start()
		second.takeOver()
		for _, s := range []*server{first, second} {
			s.awaitFailure("blocked", "second_reader", "installation")
			s.awaitProblems("source_failing")
		}
		second.stop()
		db.Insert(event("still_read"))
		db.awaitEmpty()
		first.expectEvents("still_read")
	})
}

// copyStore copies a SQLite store that may be in use.
func copyStore(t *testing.T, from, to string) {
	t.Helper()
	store := outboxtest.OnSQLite(t, filepath.Join(from, app.StoreFile))
	store.Exec("VACUUM INTO ?", filepath.Join(to, app.StoreFile))
	check(t, store.DB.Close())
}

// expectCopyYields checks that a running copy takes no row, even while the original is stopped.
func expectCopyYields(t *testing.T, db *table, original, staging *server) {
	t.Helper()
	want := []string{"before"}
	if !eventually(func() bool {
		want = append(want, "during")
		db.Insert(event("during"))
		return staging.status().Get("state").Str == "disconnected"
	}) {
		t.Fatalf("the copy's source is %s, want it disconnected", staging.status().Raw)
	}
	staging.awaitFailure("disconnected", "second_reader", "copy")
	original.awaitProblems()
	original.stop()
	db.Insert(event("after"))
	original.start()
	db.awaitEmpty()
	original.expectEvents(append(want, "after")...)
	staging.expectEvents("before")

	t.Log("the copy stays out until it is told to take over")
	original.stop()
	staging.stop()
	db.Insert(event("taken"))
	staging.start().awaitExclusion()
	db.expectRows(1, 0)
	staging.takeOver()
	db.awaitEmpty()
	staging.expectEvents("before", "taken")
	staging.awaitProblems()
}

func TestCopiedSQLiteStoreTakesNoRows(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		needsMarkers(t, db)
		db.Insert(event("before"))
		original := newServer(t, db.URL).start()
		db.awaitEmpty()
		staging := newNode(t, db.URL, "")
		copyStore(t, original.data, staging.data)
		expectCopyYields(t, db, original, staging.start())
	})
}

func TestCopiedPostgresStoreTakesNoRowsThroughAPooler(t *testing.T) {
	onKinds(t, []string{postgres}, func(t *testing.T, db *table) {
		needsMarkers(t, db)
		pooled := pgserver.Pooler(t, db.strictReaderURL())
		dsn := enginetest.Database(t)
		db.Insert(event("before"))
		original := newNode(t, pooled, dsn).start()
		db.awaitEmpty()
		original.stop()
		name := parseURL(t, dsn).Path[1:]
		db.Exec(fmt.Sprintf("CREATE DATABASE %s_copy TEMPLATE %[1]s", name))
		original.start()
		db.Insert("null") // shows that the original reads again
		db.awaitRows(0, 1)
		db.Exec("DELETE FROM surehook_outbox")
		staging := newNode(t, pooled, changeURL(t, dsn, func(u *url.URL) { u.Path += "_copy" }))
		expectCopyYields(t, db, original, staging.start())
	})
}

// billing returns the entry of a second source in the sources file.
func (s *server) billing(url, fields string) {
	s.env = append(s.env, "BILLING_DB="+url)
	s.others = fmt.Sprintf("  - {name: billing, type: outbox, url_env: BILLING_DB, %s}\n", fields)
}

func TestTwoSourcesOfOneTableReadNothing(t *testing.T) {
	eachServerTable(t, func(t *testing.T, db *table) {
		db.Insert(event("waiting"))
		s := newServer(t, db.URL)
		s.billing(newProxy(t, db.URL).url, "")
		s.start()
		s.awaitFailure("disconnected", "setup", `"billing" and "shop" read the same table`)
		s.awaitProblems("source_failing")
		db.expectRows(1, 0)
		s.expectEvents()
	})
}

func TestSourcesOfDifferentTablesAreNoRivals(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		needsMarkers(t, db)
		db.Exec(db.schema("billing"))
		s := newServer(t, db.URL)
		s.billing(db.URL, "table: billing")
		s.start()
		reconnecting := newServer(t, newTable(t, outboxtest.New(t, db.Kind)).URL)
		reconnecting.reconnect = 100 * time.Millisecond
		reconnecting.start()

		// These two raise their problem only after the first server has read for as long.
		witness := newTable(t, outboxtest.New(t, db.Kind))
		first := newServer(t, witness.URL).start()
		first.await("lag", 0)
		newServer(t, witness.URL).start().takeOver()
		first.awaitProblems("source_failing")
		for _, lone := range []*server{s, reconnecting} {
			if problems := lone.get("/v1/problems").Get("items"); len(problems.Array()) > 0 {
				t.Errorf("the problems are %s, want none", problems.Raw)
			}
		}
	})
}
