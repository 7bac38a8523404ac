package enqueue

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/store/postgres"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var codeBlock = regexp.MustCompile("(?s)```\\w+\n(.*?)```")

// manual returns the first code block of docs/enqueue.md that contains a text.
func manual(t *testing.T, text string) string {
	t.Helper()
	page, err := os.ReadFile("../../docs/enqueue.md")
	must(t, err)
	for _, block := range codeBlock.FindAllStringSubmatch(string(page), -1) {
		if strings.Contains(block[1], text) {
			return block[1]
		}
	}
	t.Fatalf("the manual has no code block with %q", text)
	return ""
}

func connect(t *testing.T, dsn string) *pgx.Conn {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), dsn)
	must(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return conn
}

func execute(t *testing.T, dsn, sql string) error {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), dsn)
	must(t, err)
	_, err = conn.Exec(t.Context(), sql)
	return errors.Join(err, conn.Close(t.Context()))
}

func sqlState(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

// checkDrivers has a program in testdata run the manual's snippet for each driver.
func checkDrivers(t *testing.T, dir, program string, drivers []string, interpreter string) {
	t.Helper()
	source, err := os.ReadFile(filepath.Join("testdata", program))
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, program), source, 0o600))
	dsn := enginetest.Database(t)
	env := []string{"DATABASE_URL=" + application(t, dsn)}
	admin := connect(t, dsn)
	for _, driver := range drivers {
		run(t, dir, env, interpreter, program, driver, manual(t, " "+driver+"\n"))
		var got string
		must(t, admin.QueryRow(t.Context(), `WITH b AS (DELETE FROM surehook.outbox RETURNING *)
			SELECT coalesce(string_agg(concat_ws(' ', tenant, owner, convert_from(data, 'UTF8')::jsonb), '; ' ORDER BY id), '') FROM b`).Scan(&got))
		const rest = ` 17 {"note": "100% 'é'", "order": 17}`
		if want := "42" + rest + "; 00000000-0000-0000-0000-000000000007" + rest; got != want {
			t.Errorf("%s enqueued %s, want %s", driver, got, want)
		}
	}
}

func TestTheManualsCastsInSQL(t *testing.T) {
	dsn := enginetest.Database(t)
	for arguments, want := range map[string]string{
		`'{}'::jsonb`:                   "42883",
		`'{}'::jsonb::text::json`:       "",
		`'{}', tenant => 42`:            "42883",
		`'{}', 'the platform'`:          "",
		`'{}', NULL`:                    "",
		`'{}', gen_random_uuid()::text`: "",
	} {
		if err := execute(t, dsn, `SELECT surehook.enqueue('a.b', `+arguments+`)`); sqlState(err) != want {
			t.Errorf("%s: got %v, want SQLSTATE %q", arguments, err, want)
		}
	}
}

// The roles of a sharedDatabase. The role backup owns the database.
const (
	surehookRole = "surehook"
	appRole      = "app"
	backupRole   = "backup"
)

// sharedDatabase is an application's database, in which Surehook has run with a role of its own.
type sharedDatabase struct {
	t      *testing.T
	dsn    string // as the superuser
	prefix string // of the roles' names, which belong to the whole server
}

func newSharedDatabase(t *testing.T) *sharedDatabase {
	t.Helper()
	d := &sharedDatabase{t: t, dsn: pgserver.Database(t)}
	admin := connect(t, d.dsn)
	name := admin.Config().Database
	d.prefix = name + "_"
	for _, role := range []string{surehookRole, appRole, backupRole} {
		must(t, execute(t, d.dsn, `CREATE ROLE `+d.prefix+role+` LOGIN PASSWORD 'x'`))
		t.Cleanup(func() {
			_, err := admin.Exec(context.Background(), fmt.Sprintf(`REASSIGN OWNED BY %[1]s TO CURRENT_USER; DROP OWNED BY %[1]s; DROP ROLE %[1]s`, d.prefix+role))
			must(t, err)
		})
	}
	must(t, execute(t, d.dsn, `ALTER DATABASE `+name+` OWNER TO `+d.prefix+backupRole))
	must(t, d.execute(backupRole, `GRANT CREATE ON DATABASE `+name+` TO surehook;
		CREATE TABLE public.orders (id text PRIMARY KEY, total numeric); GRANT INSERT ON orders TO app`))
	must(t, d.startSurehook())
	return d
}

func (d *sharedDatabase) as(role string) string {
	u, err := url.Parse(d.dsn)
	must(d.t, err)
	u.User = url.UserPassword(d.prefix+role, "x")
	return u.String()
}

var roleName = regexp.MustCompile(`\b(TO|ROLE) (surehook|app|backup)\b`)

// execute runs SQL as a role, with this database's names for the roles.
func (d *sharedDatabase) execute(role, sql string) error {
	return execute(d.t, d.as(role), roleName.ReplaceAllString(sql, "$1 "+d.prefix+"$2"))
}

func (d *sharedDatabase) startSurehook() error {
	s, err := postgres.Open(d.t.Context(), d.as(surehookRole), postgres.Options{})
	if err != nil {
		return err
	}
	return s.Close()
}

// shell runs commands with PostgreSQL's programs. Its error includes their output.
func (d *sharedDatabase) shell(script string, env ...string) error {
	programs, err := pgserver.Find()
	must(d.t, err)
	env = append(env, "PATH="+programs+string(os.PathListSeparator)+os.Getenv("PATH"), "LC_ALL=C",
		"SUREHOOK_DATABASE="+d.as(surehookRole), "DATABASE_URL="+d.as(backupRole))
	if out, err := command(d.t, d.t.TempDir(), env, "bash", "-eo", "pipefail", "-c", script).CombinedOutput(); err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

func TestOnlySurehooksRoleCanRunTheManualsGrants(t *testing.T) {
	const insufficientPrivilege = "42501"
	d := newSharedDatabase(t)
	grants := manual(t, "GRANT USAGE")
	if err := d.execute(backupRole, grants); sqlState(err) != insufficientPrivilege {
		t.Errorf("the grants as the database's owner: got %v, want a refusal", err)
	}
	must(t, d.execute(surehookRole, grants))
	must(t, d.execute(appRole, manual(t, "INSERT INTO orders")))
	for _, function := range []string{"enqueue_at", "enqueue_with_headers"} {
		grant, call, _ := strings.Cut(manual(t, "FUNCTION surehook."+function), "\n")
		must(t, d.execute(surehookRole, grant))
		must(t, d.execute(appRole, call))
	}
}

func TestTheManualsRemediesForBackups(t *testing.T) {
	const dump = `pg_dump --file=all.sql "$DATABASE_URL"`
	d := newSharedDatabase(t)
	if err := d.shell(dump); !strings.Contains(fmt.Sprint(err), "permission denied") {
		t.Fatalf("the owner's dump: got %v, want a refusal", err)
	}
	must(t, d.shell(manual(t, "--exclude-schema")+"grep -q public.orders app.sql"))

	must(t, execute(t, d.dsn, `GRANT pg_read_all_data TO `+d.prefix+backupRole))
	must(t, d.shell(dump))
	must(t, execute(t, d.dsn, `REVOKE pg_read_all_data FROM `+d.prefix+backupRole))

	must(t, d.execute(surehookRole, manual(t, "DEFAULT PRIVILEGES")))
	var newest string
	must(t, connect(t, d.dsn).QueryRow(t.Context(), `SELECT max(inhrelid::regclass::text) FROM pg_inherits WHERE inhparent = 'surehook.events'::regclass`).Scan(&newest))
	must(t, execute(t, d.dsn, `DROP TABLE `+newest))
	must(t, d.startSurehook()) // creates that partition again, after the grants
	must(t, d.shell(dump+" && grep -q 'COPY "+newest+"' all.sql"))
}

func TestAnApplicationsTestReadsItsEventsFromASchemaOnlyCopy(t *testing.T) {
	d := newSharedDatabase(t)
	must(t, d.execute(surehookRole, manual(t, "GRANT USAGE")))
	copied := &sharedDatabase{t: t, dsn: pgserver.Database(t), prefix: d.prefix}
	must(t, d.shell(manual(t, "--schema-only"), "TEST_DATABASE="+copied.dsn))
	must(t, copied.execute(surehookRole, manual(t, "ON surehook.outbox")))
	must(t, copied.execute(appRole, `SELECT surehook.enqueue('another.test', '1')`))

	app := connect(t, copied.as(appRole))
	_, err := app.Exec(t.Context(), `BEGIN; SAVEPOINT s; SELECT surehook.enqueue('order.paid', '{"n": 1}', 'acme', 'mine', 'A-17'); RELEASE s`)
	must(t, err)
	rows, err := app.Query(t.Context(), manual(t, "pg_current_xact_id"))
	must(t, err)
	got, err := pgx.CollectRows(rows, pgx.RowToMap)
	must(t, err)
	if want := "[map[data:map[n:1] event_id:mine owner:A-17 tenant:acme type:order.paid]]"; fmt.Sprint(got) != want {
		t.Errorf("the test read %v, want %s", got, want)
	}
}

func TestAServerSaysHowToRepairASchemaWithoutRows(t *testing.T) {
	d := newSharedDatabase(t)
	repair := strings.TrimSuffix(manual(t, "DROP SCHEMA"), ";\n")
	truncate := func(condition string) string {
		return `psql "$SUREHOOK_DATABASE" -Atc "SELECT 'TRUNCATE ' || string_agg('surehook.' || tablename, ', ') FROM pg_tables
			WHERE schemaname = 'surehook' AND ` + condition + `" | psql -v ON_ERROR_STOP=1 "$SUREHOOK_DATABASE"`
	}
	for name, script := range map[string]string{
		"a schema-only copy": `pg_dump --schema-only --schema=surehook --file=schema.sql "$SUREHOOK_DATABASE"
			psql -v ON_ERROR_STOP=1 -c '` + repair + `' -f schema.sql "$SUREHOOK_DATABASE"`,
		"truncated tables":                     truncate("true"),
		"truncated tables, except the version": truncate("tablename <> 'schema_versions'"),
	} {
		must(t, d.shell(script))
		if err := d.startSurehook(); !strings.Contains(fmt.Sprint(err), repair) {
			t.Errorf("%s: got %v, want the advice to run %s", name, err, repair)
		}
		must(t, d.execute(surehookRole, repair))
		must(t, d.startSurehook())
	}
}
