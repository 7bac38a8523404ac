package outbox_test

import (
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/outboxtest"
)

// execFor runs statements in which {t} is the table, {r} the reader's role, and {g} a role of which it can be a member.
func (db *table) execFor(statements string) {
	db.t.Helper()
	db.Exec(strings.NewReplacer("{t}", "surehook_outbox", "{r}", db.reader(), "{g}", db.reader()+"_group").Replace(statements))
}

// runRemedy runs the statement that a pattern finds in the source's error.
func (s *server) runRemedy(db *table, pattern string) {
	s.t.Helper()
	text := s.status().Get("last_error").Str
	statement := regexp.MustCompile(pattern).FindString(text)
	if statement == "" || strings.Contains(text, "DISABLE") {
		s.t.Fatalf("the error is %q, want a statement like %s, and no advice to disable row security", text, pattern)
	}
	db.Exec(statement)
}

const (
	secureTable  = "CREATE ROLE {g}; ALTER TABLE {t} ENABLE ROW LEVEL SECURITY; "
	openPolicy   = "CREATE POLICY everything ON {t} TO {r} USING (true); "
	policyRemedy = `CREATE POLICY .* WITH CHECK \(true\)`
)

// eachPolicySetup runs a test for each of some setups, on a table with row security.
func eachPolicySetup(t *testing.T, setups map[string]string, test func(db *table, s *server)) {
	t.Helper()
	t.Parallel()
	for name, statements := range setups {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			db := newTable(t, outboxtest.New(t, postgres))
			s := newServer(t, db.readerURL(readerPrivileges...))
			db.execFor(secureTable + statements)
			db.Insert(event("good"), badRow)
			test(db, s.start())
			db.awaitRows(0, 1)
			s.expectEvents("good")
			if refusals := s.list("/v1/sources/shop/refusals", 10); len(refusals) != 1 {
				t.Errorf("the list has %d refused rows, want 1", len(refusals))
			}
		})
	}
}

func TestPoliciesThatHideNoRowAreReadThrough(t *testing.T) {
	eachPolicySetup(t, map[string]string{
		"one policy": openPolicy + "CREATE POLICY mine ON {t} USING (id = 0)",
		"one for each command": `CREATE POLICY a ON {t} FOR SELECT USING (true); CREATE POLICY b ON {t} FOR DELETE TO {r} USING (1 = 1);
			CREATE POLICY c ON {t} FOR UPDATE TO {r} USING (true) WITH CHECK (true)`,
		"membership": "GRANT {g} TO {r}; CREATE POLICY a ON {t} TO {g} USING (true)",
		"harmless restrictions": openPolicy + `CREATE POLICY a ON {t} AS RESTRICTIVE TO {g} USING (false);
			CREATE POLICY b ON {t} AS RESTRICTIVE FOR INSERT WITH CHECK (false); CREATE POLICY c ON {t} AS RESTRICTIVE USING (true)`,
		"owner":        "ALTER TABLE {t} OWNER TO {r}",
		"forced owner": openPolicy + "ALTER TABLE {t} OWNER TO {r}, FORCE ROW LEVEL SECURITY",
	}, func(*table, *server) {})
}

func TestPoliciesThatMightHideARowStopTheSourceUntilTheRemedyIsRun(t *testing.T) {
	eachPolicySetup(t, map[string]string{
		"no policy":       "",
		"a condition":     "CREATE POLICY surehook_reader ON {t} TO {r} USING (id > 0)",
		"a check":         "CREATE POLICY a ON {t} TO {r} USING (true) WITH CHECK (error IS NULL)",
		"no delete":       "CREATE POLICY a ON {t} FOR SELECT USING (true); CREATE POLICY b ON {t} FOR UPDATE USING (true)",
		"not inherited":   "ALTER ROLE {r} NOINHERIT; GRANT {g} TO {r}; CREATE POLICY a ON {t} TO {g} USING (true)",
		"forced owner":    "ALTER TABLE {t} OWNER TO {r}, FORCE ROW LEVEL SECURITY",
		"only restricted": "CREATE POLICY a ON {t} AS RESTRICTIVE USING (true)",
	}, func(db *table, s *server) {
		s.awaitFailure("disconnected", "permission", "row security")
		db.expectRows(2, 0)
		s.runRemedy(db, policyRemedy)
	})
}

func TestRestrictivePolicyStopsTheSource(t *testing.T) {
	eachPolicySetup(t, map[string]string{
		"through a group": openPolicy + "GRANT {g} TO {r}; CREATE POLICY narrow ON {t} AS RESTRICTIVE FOR DELETE TO {g} USING (id > 1)",
		"on new rows":     openPolicy + "CREATE POLICY narrow ON {t} AS RESTRICTIVE WITH CHECK (error IS NULL)",
	}, func(db *table, s *server) {
		s.awaitFailure("disconnected", "permission", "ALTER POLICY narrow ON public.surehook_outbox")
		db.expectRows(2, 0)
		db.execFor("ALTER POLICY narrow ON {t} TO CURRENT_USER")
	})
}

func TestRowSecurityCanChangeWhileTheSourceRuns(t *testing.T) {
	onKinds(t, []string{postgres}, func(t *testing.T, db *table) {
		s := newServer(t, db.readerURL(readerPrivileges...)).start()
		s.await("state", "running")
		db.execFor(secureTable + openPolicy)
		db.Insert(event("first"))
		db.awaitEmpty()

		db.execFor("ALTER POLICY everything ON {t} USING (false)")
		db.Insert(event("hidden"))
		s.awaitFailure("disconnected", "permission", "row security")
		s.runRemedy(db, policyRemedy)
		db.awaitEmpty()
		s.expectEvents("first", "hidden")
	})
}

func TestRowSecurityOnAnIdleTableStopsTheSource(t *testing.T) {
	onKinds(t, []string{postgres}, func(t *testing.T, db *table) {
		s := newServer(t, db.readerURL(readerPrivileges...)).start()
		s.await("lag", 0)
		db.execFor(secureTable)
		db.Insert(event("hidden"))
		s.awaitFailure("disconnected", "permission", "row security")
		s.runRemedy(db, policyRemedy)
		db.awaitEmpty()
		s.expectEvents("hidden")
	})
}

func TestMissingUsageOfTheSchemaNamesItsGrant(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ name, schema, searchPath, fields string }{
		{name: "qualified", schema: "billing", fields: "table: billing.surehook_outbox"},
		{name: "public", schema: "public"},
		{name: "the role's own", schema: "{r}"},
		{name: "search path", schema: `"My Billing"`, searchPath: `other,"My Billing"`},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			db := newTable(t, outboxtest.New(t, postgres))
			s := newServer(t, changeURL(t, db.readerURL(readerPrivileges...), func(u *url.URL) {
				if c.searchPath != "" {
					u.RawQuery = strings.TrimPrefix(u.RawQuery+"&search_path="+url.PathEscape(c.searchPath), "&")
				}
			}))
			s.fields = c.fields
			db.Insert(event("waiting"))
			db.execFor(strings.ReplaceAll("CREATE SCHEMA IF NOT EXISTS {s}; ALTER TABLE {t} SET SCHEMA {s}; REVOKE ALL ON SCHEMA {s} FROM PUBLIC", "{s}", c.schema))
			s.start().awaitFailure("disconnected", "permission", "GRANT USAGE")
			s.runRemedy(db, `GRANT USAGE ON SCHEMA .*`)
			s.store.awaitCount(t, "waiting", 1)
		})
	}
}
