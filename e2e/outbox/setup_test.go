package outbox_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/outboxtest"
)

// wrongSetup is a mistake that stops a source.
type wrongSetup struct {
	url     string // empty for the administrator's
	reason  string // in the metrics
	remedy  string // a part of the error
	correct func()
}

// expectStopsUntilCorrected needs a table with one row, event("waiting").
func (w wrongSetup) expectStopsUntilCorrected(t *testing.T, db *table) *server {
	t.Helper()
	s := newServer(t, db.URL)
	if w.url != "" {
		s.url = w.url
	}
	s.start()
	s.awaitFailure("disconnected", w.reason, w.remedy)
	s.awaitProblems("source_failing")
	s.expectEvents()
	w.correct()
	db.awaitEmpty()
	s.expectEvents("waiting")
	s.await("state", "running")
	return s
}

// testWrongSetup lets a function break a table that has one row.
func testWrongSetup(t *testing.T, kinds []string, damage func(db *table) wrongSetup) {
	t.Helper()
	onKinds(t, kinds, func(t *testing.T, db *table) {
		db.Insert(event("waiting"))
		damage(db).expectStopsUntilCorrected(t, db)
	})
}

// running returns a function that runs a statement.
func (db *table) running(statement string) func() {
	return func() { db.Exec(statement) }
}

func TestMissingTableStopsTheSource(t *testing.T) {
	testWrongSetup(t, outboxtest.Kinds, func(db *table) wrongSetup {
		db.Exec("ALTER TABLE surehook_outbox RENAME TO elsewhere")
		return wrongSetup{reason: "not_found", remedy: "surehook outbox schema " + db.Kind,
			correct: db.running("ALTER TABLE elsewhere RENAME TO surehook_outbox")}
	})
}

func TestMissingColumnStopsTheSource(t *testing.T) {
	testWrongSetup(t, outboxtest.Kinds, func(db *table) wrongSetup {
		db.Exec("ALTER TABLE surehook_outbox RENAME COLUMN created_at TO created")
		return wrongSetup{reason: "not_found", remedy: "surehook outbox schema " + db.Kind,
			correct: db.running("ALTER TABLE surehook_outbox RENAME COLUMN created TO created_at")}
	})
}

func TestMissingGrantStopsTheSource(t *testing.T) {
	t.Parallel()
	for _, missing := range readerPrivileges {
		t.Run(missing, func(t *testing.T) {
			testWrongSetup(t, []string{postgres, mysql}, func(db *table) wrongSetup {
				return wrongSetup{url: db.readerURL(readerPrivilegesWithout(missing)...), reason: "permission", remedy: "GRANT",
					correct: func() { db.grant(missing) }}
			})
		})
	}
}

func TestRowSecurityStopsTheSource(t *testing.T) {
	testWrongSetup(t, []string{postgres}, func(db *table) wrongSetup {
		db.Exec("ALTER TABLE surehook_outbox ENABLE ROW LEVEL SECURITY")
		return wrongSetup{url: db.readerURL(readerPrivileges...), reason: "permission", remedy: "BYPASSRLS",
			correct: db.running("ALTER ROLE " + db.reader() + " BYPASSRLS")}
	})
}

func TestMyISAMStopsTheSource(t *testing.T) {
	testWrongSetup(t, []string{mysql}, func(db *table) wrongSetup {
		// MyISAM cannot have an index of this length.
		db.Exec("ALTER TABLE surehook_outbox DROP KEY surehook_outbox_pending, ENGINE=MyISAM")
		return wrongSetup{reason: "setup", remedy: "InnoDB", correct: db.running("ALTER TABLE surehook_outbox ENGINE=InnoDB")}
	})
}

func TestRefusedLoginStopsTheSource(t *testing.T) {
	eachServerTable(t, func(t *testing.T, db *table) {
		db.Insert(event("waiting"))
		login := wrongSetup{url: db.readerURL(readerPrivileges...), reason: "credentials"}
		if db.Kind == postgres { // the test server ignores passwords
			db.Exec("ALTER ROLE " + db.reader() + " NOLOGIN")
			login.correct = db.running("ALTER ROLE " + db.reader() + " LOGIN")
		} else {
			db.Exec("ALTER USER " + db.reader() + " IDENTIFIED BY 'changed'")
			login.correct = db.running(fmt.Sprintf("ALTER USER %s IDENTIFIED BY '%s'", db.reader(), readerPassword))
		}
		s := login.expectStopsUntilCorrected(t, db)
		output := s.status().Raw
		s.stop()
		if excerpt, found := testkit.Find(output+s.log.String(), "s3cret"); found {
			t.Errorf("the status or the log has %q, want no password", excerpt)
		}
	})
}

func TestMissingDatabaseStopsTheSource(t *testing.T) {
	eachServerTable(t, func(t *testing.T, db *table) {
		name := db.Name + "_later"
		s := newServer(t, db.urlOf(name)).start()
		s.awaitFailure("disconnected", "not_found", name)

		db.Exec("CREATE DATABASE " + name)
		if db.Kind == postgres {
			newTable(t, outboxtest.OnPostgres(t, s.url)).Insert(event("waiting"))
		} else {
			db.Insert(event("waiting"))
			db.Exec("RENAME TABLE surehook_outbox TO " + name + ".surehook_outbox")
		}
		s.store.awaitCount(t, "waiting", 1)
		s.await("state", "running")
	})
}

func TestSetupThatBreaksLaterStopsTheSource(t *testing.T) {
	eachServerTable(t, func(t *testing.T, db *table) {
		s := newServer(t, db.readerURL(readerPrivileges...)).start()
		db.Insert(event("first"))
		db.awaitEmpty()

		db.Exec("REVOKE DELETE ON surehook_outbox FROM " + db.reader())
		db.Insert(event("second"))
		s.awaitFailure("disconnected", "permission", "GRANT")
		db.grant("DELETE")
		db.awaitEmpty()
		s.expectEvents("first", "second")
	})
}

func TestWeakSetupCausesAWarning(t *testing.T) {
	t.Parallel()
	const alter = "ALTER TABLE surehook_outbox "
	for _, c := range []struct{ name, kind, statement, warning string }{
		{"jsonb", postgres, alter + "ALTER event TYPE jsonb USING event::jsonb", "jsonb"},
		{"cache", postgres, alter + "ALTER id SET CACHE 20", "CACHE"},
		{"unlogged", postgres, alter + "SET UNLOGGED", "logged"},
		{"no index", postgres, "DROP INDEX surehook_outbox_pending", "index"},
		{"text", mysql, alter + "MODIFY event text NOT NULL", "longtext"},
		{"json", mysql, alter + "MODIFY event json NOT NULL", "longtext"},
		{"utf8mb3", mysql, alter + "MODIFY event longtext CHARACTER SET utf8mb3 NOT NULL", "utf8mb4"},
		{"no index", mysql, alter + "DROP KEY surehook_outbox_pending", "index"},
		{"no index", sqlite, "DROP INDEX surehook_outbox_pending", "index"},
	} {
		t.Run(c.name+" on "+c.kind, func(t *testing.T) {
			t.Parallel()
			db := newTable(t, outboxtest.New(t, c.kind))
			db.Exec(c.statement)
			db.Insert(event("good"), "{}")
			s := newServer(t, db.URL).start()
			db.awaitRows(0, 1)
			s.expectEvents("good")
			if c.name == "json" && db.isMariaDB() {
				return // its json is another name for longtext
			}
			if status := s.awaitWarning(c.warning); status.Get("state").Str != "running" {
				t.Errorf("the source is %s, want it running", status.Raw)
			}
		})
	}
}

func (db *table) isMariaDB() bool {
	return strings.Contains(db.texts("SELECT version()")[0], "MariaDB")
}
