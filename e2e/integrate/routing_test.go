package integrate

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/outboxtest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

func TestSQLAlchemyEnqueuesWhereItsOwnInsertWould(t *testing.T) {
	t.Parallel()
	p := pythonProject(t).with("MAIN_URL="+pgserver.Database(t), "SHOP_URL="+pgserver.Database(t))
	p.copy(t, "testdata/routing_sqlalchemy.py")
	p.run(t, "pytest -q routing_sqlalchemy.py")
}

func TestDjangoEnqueuesWhereItsOwnInsertWould(t *testing.T) {
	t.Parallel()
	p := pythonProject(t)
	p.copy(t, "testdata/routing_django.py")
	p.run(t, "python routing_django.py")
}

func TestPrisma8EnqueuesInItsTransaction(t *testing.T) {
	t.Parallel()
	for _, schema := range []string{"public", "shop"} {
		t.Run(schema, func(t *testing.T) {
			db := outboxtest.New(t, outboxtest.Postgres)
			db.Exec("ALTER DATABASE " + db.Name + " SET search_path = " + schema)
			openNewTables(db)
			p := prisma8Project(t).with("NOTE="+note, "DATABASE_URL="+db.URL)
			p.write(t, "contract.prisma", fmt.Sprintf("// use prisma-8\ncapabilities {\n+postgres15\n+postgresDriver\n}\nnamespace %s {\n%s}\n",
				schema, manual(t, "sdk.md", "@@check")))
			p.run(t, "node prisma.mjs contract emit; node prisma.mjs db init; tsx enqueue.ts")
			if schema == "public" {
				p.run(t, "tsc --noEmit --strict --skipLibCheck --module nodenext --resolveJsonModule enqueue.ts")
			}
			checkDrained(t, outboxtest.Connect(t, db.URL), 2)
		})
	}
}

// prisma8Project is a directory in a nodeProject. Its own node_modules keeps the two versions of Prisma apart.
func prisma8Project(t *testing.T) project {
	t.Helper()
	p := nodeProject(t).with("DO_NOT_TRACK=1")
	p.copy(t, "testdata/prisma8")
	p.dir = filepath.Join(p.dir, "prisma8")
	check(t, os.Symlink(testkit.NodeModules(t, "integrate-prisma8", "testdata/prisma8"), filepath.Join(p.dir, "node_modules")))
	return p
}

func TestDrizzleKitCreatesAClosedTableAndKeepsItsPolicies(t *testing.T) {
	t.Parallel()
	p := nodeProject(t)
	db := outboxtest.New(t, outboxtest.Postgres)
	p = p.with("DATABASE_URL=" + db.URL)
	p.copy(t, typeScriptExample+"drizzle.config.ts")
	const secured = "SELECT count(*) FROM pg_class WHERE oid = 'surehook_outbox'::regclass AND relrowsecurity"

	p.write(t, "schema.ts", `export { pgOutbox } from "surehook/drizzle";`)
	p.run(t, "drizzle-kit push; drizzle-kit generate")
	if db.Int(secured) != 1 || !strings.Contains(p.run(t, "cat drizzle/0000_*.sql"), "ENABLE ROW LEVEL SECURITY") {
		t.Error("push or the migration creates an open table, want row security")
	}

	reader := "reader_" + strings.ToLower(rand.Text())
	db.Exec(fmt.Sprintf(`CREATE ROLE %[1]s; CREATE POLICY surehook_reader ON surehook_outbox TO %[1]s USING (true)`, reader))
	p.write(t, "schema.ts", strings.NewReplacer(`to: "surehook"`, `to: "`+reader+`"`, `to: "shop"`, `to: "`+reader+`"`).Replace(manual(t, "sdk.md", "pgPolicy")))
	p.run(t, "tsc; drizzle-kit push; drizzle-kit generate")
	if db.Int(secured) != 1 || db.Int("SELECT count(*) FROM pg_policies WHERE policyname = 'surehook_reader' AND qual = 'true'") != 1 {
		t.Error("push has changed row security or the reader's policy, want both as they were")
	}
	migration := p.run(t, "cat drizzle/0001_*.sql")
	if !strings.Contains(migration, "USING (true)") {
		t.Errorf("the migration is %s, want the reader's policy", migration)
	}

	p.write(t, "schema.ts", `import { pgOutbox } from "surehook/drizzle"; export const outbox = pgOutbox.enableRLS();`)
	p.run(t, "tsc; drizzle-kit push")
	if db.Int(secured) != 1 {
		t.Error("a schema that calls enableRLS has turned row security off, want it on")
	}
}
