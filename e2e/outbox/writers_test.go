package outbox_test

import (
	"strings"
	"testing"

	"github.com/tidwall/gjson"
)

// warningAfterDelivery starts the server, waits for a row to be delivered and the table to be measured, and stops it.
func (s *server) warningAfterDelivery(db *table) string {
	s.t.Helper()
	db.Insert(event("delivered"))
	s.start()
	defer s.stop()
	db.awaitEmpty()
	return s.awaitStatus("a measured lag", func(status gjson.Result) bool { return status.Get("lag").Type == gjson.Number }).Get("warning").Str
}

// expectWriters checks the roles that the warning names, and that its statements end the warning.
func (s *server) expectWriters(db *table, roles string) {
	s.t.Helper()
	warning := s.warningAfterDelivery(db)
	if named, _, _ := strings.Cut(warning, " can write to "); named != roles {
		s.t.Fatalf("the warning is %q, want one about exactly the roles %q", warning, roles)
	}
	if roles == "" {
		return
	}
	_, remedy, _ := strings.Cut(warning, "and run ")
	db.Exec(remedy)
	if warning := s.warningAfterDelivery(db); warning != "" {
		s.t.Errorf("after %s the warning is %q, want none", remedy, warning)
	}
}

const dataAPIRoles = `CREATE ROLE anon; CREATE ROLE authenticated; CREATE ROLE service_role BYPASSRLS; CREATE ROLE customer; CREATE ROLE app;
	CREATE ROLE authenticator NOINHERIT; GRANT anon, authenticated, service_role, customer TO authenticator`

// The cases run in order on a server of their own, because these roles have fixed names.
func TestStrangersWhoCanWriteCauseAWarning(t *testing.T) {
	t.Parallel()
	_, admin := startPostgres(t)
	admin.Exec(dataAPIRoles)
	reader := admin.readerURL(readerPrivileges...)

	const secured = "GRANT ALL ON {t} TO anon; ALTER TABLE {t} ENABLE ROW LEVEL SECURITY; " + openPolicy
	for _, c := range []struct{ name, statements, roles string }{
		{"trusted roles", "GRANT ALL ON {t} TO app, service_role; GRANT SELECT, UPDATE (error) ON {t} TO anon", ""},
		{"PUBLIC", "GRANT INSERT ON {t} TO PUBLIC", "PUBLIC, anon, authenticated, customer"},
		{"columns", "GRANT INSERT (event) ON {t} TO anon; GRANT UPDATE (event) ON {t} TO customer", "anon, customer"},
		{"another grantor", "GRANT INSERT ON {t} TO app WITH GRANT OPTION; SET ROLE app; GRANT INSERT ON {t} TO anon; RESET ROLE", "anon"},
		{"membership", "GRANT INSERT ON {t} TO app; GRANT app TO authenticated", "app, authenticated"},
		{"predefined role", "GRANT pg_write_all_data TO anon", "anon, pg_write_all_data"},
		{"owner", "ALTER TABLE {t} OWNER TO anon, ENABLE ROW LEVEL SECURITY; " + openPolicy, "anon"},
		{"row security", secured + "CREATE POLICY a ON {t} FOR SELECT USING (true); CREATE POLICY b ON {t} TO anon USING (false)", ""},
		{"restrictive policy", secured + "CREATE POLICY a ON {t} USING (true); CREATE POLICY b ON {t} AS RESTRICTIVE TO anon USING (false)", ""},
		{"policy for inserts", secured + "CREATE POLICY a ON {t} FOR INSERT WITH CHECK (id > 0)", "anon"},
		{"policy for updates", secured + "CREATE POLICY a ON {t} FOR UPDATE TO anon USING (true)", "anon"},
		{"child table", "CREATE TABLE child () INHERITS ({t}); GRANT INSERT ON child TO anon", "anon"},
		{"bypass", secured + "ALTER ROLE anon BYPASSRLS", "anon"},
		{"hidden catalog", "REVOKE SELECT ON pg_roles, pg_auth_members FROM PUBLIC", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			admin.Exec("DROP TABLE surehook_outbox CASCADE")
			db := newTable(t, admin.Database)
			db.grant(readerPrivileges...)
			db.execFor(c.statements)
			newServer(t, reader).expectWriters(db, c.roles)
		})
	}
}

func testMySQLPublicGrants(t *testing.T, db *table) {
	if !db.isMariaDB() {
		return // MySQL has no PUBLIC
	}
	s := newServer(t, db.readerURL(readerPrivileges...))
	db.Exec("GRANT SELECT, UPDATE (error) ON surehook_outbox TO PUBLIC; GRANT ALL ON `other%`.* TO PUBLIC")
	s.expectWriters(db, "")
	db.Exec("GRANT INSERT (id, event) ON surehook_outbox TO PUBLIC; GRANT ALL ON `app\\_%`.* TO PUBLIC")
	s.expectWriters(db, "PUBLIC")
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
