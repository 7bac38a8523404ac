package outbox_test

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/tidwall/gjson"
)

// access names the roles that a source must report. At most one field is set.
type access struct{ writers, others string }

// awaitHealthy waits for an inspection that finds nothing wrong.
func (s *server) awaitHealthy() {
	s.t.Helper()
	s.awaitStatus("a running source with a measured lag", func(status gjson.Result) bool {
		return status.Get("state").Str == "running" && status.Get("lag").Type == gjson.Number
	})
	s.awaitProblems()
}

// expectAccess checks the source's reaction to a table with a waiting row, and that the statements in its error close the table.
func (s *server) expectAccess(db *table, want access) {
	s.t.Helper()
	db.Insert(event("waiting"))
	s.start()
	defer s.stop()
	if want != (access{}) {
		if want.writers != "" {
			s.awaitFailure("disconnected", "permission", want.writers+" can write to ")
			db.expectRows(1, 0)
		} else {
			s.awaitFailure("blocked", "permission", want.others+" can read or remove ")
			db.awaitEmpty()
		}
		s.awaitProblems("source_failing")
		text := s.status().Get("last_error").Str
		if named, _, _ := strings.Cut(text, " can "); named != want.writers+want.others {
			s.t.Fatalf("the error is %q, want one about exactly the roles %q", text, want.writers+want.others)
		}
		s.stop() // which is quicker than the next check
		_, remedy, _ := strings.Cut(text, "and run ")
		db.Exec(remedy)
		s.start()
	}
	db.awaitEmpty()
	s.awaitHealthy()
}

// manualCheckFinds runs the query with which the manual checks a table.
func (db *table) manualCheckFinds() bool {
	db.t.Helper()
	page, err := os.ReadFile("../../docs/outbox.md")
	check(db.t, err)
	return len(db.texts(string(regexp.MustCompile(`SELECT role FROM [^;]+`).Find(page)))) > 0
}

const dataAPIRoles = `CREATE ROLE anon; CREATE ROLE authenticated; CREATE ROLE service_role BYPASSRLS; CREATE ROLE customer; CREATE ROLE app;
	CREATE ROLE authenticator NOINHERIT; GRANT anon, authenticated, service_role, customer TO authenticator`

// The cases run in order on a server of their own, because these roles have fixed names.
func TestOnlyAClosedTableIsRead(t *testing.T) {
	t.Parallel()
	_, admin := startPostgres(t)
	admin.Exec(dataAPIRoles)
	reader := admin.readerURL(readerPrivileges...)
	recreate := func(t *testing.T) *table {
		admin.Exec("DROP TABLE surehook_outbox CASCADE")
		db := newTable(t, admin.Database)
		db.grant(readerPrivileges...)
		return db
	}

	t.Run("the printed SQL closes the table", func(t *testing.T) {
		const roles = "PUBLIC, anon, authenticated, customer, service_role, app"
		admin.Exec("ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO " + roles)
		db := recreate(t)
		admin.Exec("ALTER DEFAULT PRIVILEGES REVOKE ALL ON TABLES FROM " + roles)
		if db.manualCheckFinds() {
			t.Error("the manual's query finds a role, want none")
		}
		if kept := db.Int("SELECT count(*) FROM unnest('{app,service_role}'::name[]) r WHERE has_table_privilege(r, 'surehook_outbox', 'INSERT')"); kept != 2 {
			t.Errorf("%d trusted roles may insert, want 2", kept)
		}
		newServer(t, reader).expectAccess(db, access{})
	})

	t.Run("a grant while the source runs", func(t *testing.T) {
		db := recreate(t)
		s := newServer(t, reader).start()
		s.awaitHealthy()
		db.Exec(`GRANT INSERT ON surehook_outbox TO customer; SET LOCAL ROLE customer; INSERT INTO surehook_outbox (event) VALUES ('` + event("forged") + `')`)
		s.awaitFailure("disconnected", "permission", "customer can write")
		db.Exec("DELETE FROM surehook_outbox; GRANT SELECT ON surehook_outbox TO anon")
		db.Insert(event("real"))
		db.Exec("REVOKE ALL ON surehook_outbox FROM customer")
		s.awaitFailure("blocked", "permission", "anon can read")
		db.awaitEmpty()
		s.runRemedy(db, "REVOKE .*")
		s.awaitHealthy()
		s.expectEvents("real")
	})

	const secured = "GRANT ALL ON {t} TO anon; ALTER TABLE {t} ENABLE ROW LEVEL SECURITY; " + openPolicy
	for _, c := range []struct {
		name, statements string
		want             access
		undo             string
	}{
		{name: "trusted roles", statements: "GRANT ALL ON {t} TO app, service_role; GRANT SELECT (id), INSERT (id) ON {t} TO anon"},
		{name: "PUBLIC", statements: "GRANT INSERT ON {t} TO PUBLIC", want: access{writers: "PUBLIC, anon, authenticated, customer"}},
		{name: "columns", statements: "GRANT INSERT (event) ON {t} TO anon; GRANT UPDATE (event) ON {t} TO customer", want: access{writers: "anon, customer"}},
		{name: "a writer and a reader", statements: "GRANT INSERT ON {t} TO anon; GRANT SELECT ON {t} TO customer", want: access{writers: "anon"}},
		{name: "another grantor", statements: "GRANT INSERT ON {t} TO app WITH GRANT OPTION; SET ROLE app; GRANT INSERT ON {t} TO anon; RESET ROLE", want: access{writers: "anon"}},
		{name: "membership", statements: "GRANT INSERT ON {t} TO app; GRANT app TO authenticated", want: access{writers: "app, authenticated"}},
		{name: "predefined role", statements: "GRANT pg_write_all_data TO anon", want: access{writers: "anon, pg_write_all_data"}},
		{name: "owner", statements: "ALTER TABLE {t} OWNER TO anon, ENABLE ROW LEVEL SECURITY; " + openPolicy, want: access{writers: "anon"}},
		{name: "read and delete", statements: "GRANT SELECT (event) ON {t} TO anon; GRANT DELETE ON {t} TO customer", want: access{others: "anon, customer"}},
		{name: "truncate and mark", statements: "GRANT TRUNCATE ON {t} TO anon; GRANT UPDATE (error) ON {t} TO customer", want: access{others: "anon, customer"}},
		{name: "unusable schema", statements: "GRANT ALL ON {t} TO anon; REVOKE USAGE ON SCHEMA public FROM PUBLIC; GRANT USAGE ON SCHEMA public TO {r}",
			undo: "GRANT USAGE ON SCHEMA public TO PUBLIC"},
		{name: "row security", statements: secured + "CREATE POLICY b ON {t} TO anon USING (false)"},
		{name: "restrictive policy", statements: secured + "CREATE POLICY a ON {t} USING (true); CREATE POLICY b ON {t} AS RESTRICTIVE TO anon USING (false)"},
		{name: "policy for reads", statements: secured + "CREATE POLICY a ON {t} FOR SELECT USING (true)", want: access{others: "anon"}},
		{name: "policy for inserts", statements: secured + "CREATE POLICY a ON {t} FOR INSERT WITH CHECK (id > 0)", want: access{writers: "anon"}},
		{name: "policy for updates", statements: secured + "CREATE POLICY a ON {t} FOR UPDATE TO anon USING (true)", want: access{writers: "anon"}},
		{name: "child table", statements: "CREATE TABLE child () INHERITS ({t}); GRANT INSERT ON child TO anon", want: access{writers: "anon"}},
		{name: "bypass", statements: secured + "ALTER ROLE anon BYPASSRLS", want: access{writers: "anon"}},
		{name: "hidden catalog", statements: "REVOKE SELECT ON pg_roles, pg_auth_members FROM PUBLIC"},
	} {
		t.Run(c.name, func(t *testing.T) {
			db := recreate(t)
			db.execFor(c.statements)
			if c.want != (access{}) && !db.manualCheckFinds() {
				t.Error("the manual's query finds no role, want some")
			}
			newServer(t, reader).expectAccess(db, c.want)
			if c.undo != "" {
				db.Exec(c.undo)
			}
		})
	}
}

func testMySQLPublicGrants(t *testing.T, db *table) {
	if !db.isMariaDB() {
		return // MySQL has no PUBLIC
	}
	s := newServer(t, db.readerURL(readerPrivileges...))
	db.Exec("GRANT SELECT (id) ON surehook_outbox TO PUBLIC; GRANT ALL ON `other%`.* TO PUBLIC")
	s.expectAccess(db, access{})
	db.Exec("GRANT DELETE ON surehook_outbox TO PUBLIC")
	s.expectAccess(db, access{others: "PUBLIC"})
	db.Exec("GRANT INSERT (id, event) ON surehook_outbox TO PUBLIC; GRANT ALL ON `app\\_%`.* TO PUBLIC")
	s.expectAccess(db, access{writers: "PUBLIC"})
	db.Exec("CREATE ROLE writer, staff; GRANT INSERT ON surehook_outbox TO writer; GRANT writer TO staff; GRANT staff TO PUBLIC")
	s.expectAccess(db, access{writers: "PUBLIC"})
}

func TestPrintedSQLCanBeSplitAtSemicolons(t *testing.T) {
	eachTable(t, func(t *testing.T, db *table) {
		for statement := range strings.SplitSeq(strings.TrimSuffix(db.schema("second"), ";\n"), ";") {
			db.Exec(statement)
		}
		if rows := db.Int("SELECT count(*) FROM second"); rows != 0 {
			t.Errorf("the new table has %d rows, want none", rows)
		}
	})
}
