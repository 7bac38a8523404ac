package postgres

import (
	"context"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// logins is a database whose schema has an owner with two members. None is a superuser.
type logins struct {
	dsn         string // as the superuser
	admin       *pgx.Conn
	owner, a, b string
}

func newLogins(t *testing.T) *logins {
	t.Helper()
	l := &logins{dsn: pgserver.Database(t)}
	l.admin = connect(t, l.dsn)
	l.owner = l.admin.Config().Database + "_owner" // roles belong to the whole server
	l.a = l.owner + "_a"
	l.b = l.owner + "_b"
	exec(t, l.dsn, fmt.Sprintf(`CREATE ROLE %[1]s; CREATE ROLE %[2]s LOGIN PASSWORD 'x' IN ROLE %[1]s; CREATE ROLE %[3]s LOGIN PASSWORD 'x' IN ROLE %[1]s;
		CREATE SCHEMA surehook AUTHORIZATION %[1]s`, l.owner, l.a, l.b))
	t.Cleanup(func() {
		_, err := l.admin.Exec(context.Background(), fmt.Sprintf(`DROP OWNED BY %[1]s, %[2]s, %[3]s CASCADE; DROP ROLE %[1]s, %[2]s, %[3]s`, l.owner, l.a, l.b))
		must(t, err)
	})
	return l
}

func (l *logins) as(t *testing.T, login string) string {
	t.Helper()
	u, err := url.Parse(l.dsn)
	must(t, err)
	u.User = url.UserPassword(login, "x")
	return u.String()
}

// notOwned names the objects in the schema that its owner does not own.
func (l *logins) notOwned(t *testing.T) string {
	t.Helper()
	return enqueue(t, l.admin, `SELECT coalesce(string_agg(name, ' ' ORDER BY name), '') FROM (
		SELECT relname, relnamespace, relowner FROM pg_class UNION ALL SELECT proname, pronamespace, proowner FROM pg_proc
		UNION ALL SELECT typname, typnamespace, typowner FROM pg_type WHERE typrelid = 0 AND typelem = 0) o(name, schema, owner)
		WHERE schema = 'surehook'::regnamespace AND owner <> $1::text::regrole`, l.owner)
}

// giveAllTo leaves the objects as a release did that created them as its login.
func (l *logins) giveAllTo(t *testing.T, login string) {
	t.Helper()
	exec(t, l.dsn, fmt.Sprintf(`REASSIGN OWNED BY %[1]s TO %[2]s; ALTER SCHEMA surehook OWNER TO %[1]s`, l.owner, login))
}

func TestObjectsBelongToTheSchemasOwner(t *testing.T) {
	t.Parallel()
	l := newLogins(t)
	s, err := Open(t.Context(), pgserver.Pooler(t, l.as(t, l.a)), Options{Reserve: true})
	must(t, err)
	t.Cleanup(s.die)
	testkit.WaitFor(t, time.Minute, "the online indexes", func() bool { return s.buildIndexes(t.Context(), onlineIndexes) == nil })
	if countOf(t, l.admin, `pg_tables WHERE tablename LIKE 'reserve\_%'`) != 2 {
		t.Error("there is no reserve")
	}
	if names := l.notOwned(t); names != "" {
		t.Errorf("the login owns %s", names)
	}
	if role, err := find(t.Context(), s, "role", pgx.RowTo[string], `SELECT current_user::text`); role != l.a {
		t.Errorf("a pooler's session has the role %q: %v", role, err)
	}
	must(t, s.Close())

	// The next login works without the first, also where it needs a table's owner.
	exec(t, l.dsn, `DROP ROLE `+l.a+`; CREATE ROLE `+l.a)
	s = reopenable(t, l.as(t, l.b), Options{})()
	must(t, deliverOne(t.Context(), s))
	must(t, s.dropDay(t.Context(), "events", time.Now().UnixMilli()/dayMs+2))
	_, err = Compact(t.Context(), l.as(t, l.b), Options{})
	must(t, err)
}

func TestObjectsOfALoginAreTransferred(t *testing.T) {
	t.Parallel()
	l := newLogins(t)
	must(t, ready(l.as(t, l.a), `CREATE TABLE surehook.invoices ()`))
	l.giveAllTo(t, l.a)

	var log logBuffer
	_, err := Open(t.Context(), l.as(t, l.b), log.options())
	if err == nil || !strings.Contains(err.Error(), "denied a permission") || strings.Contains(err.Error(), "password") {
		t.Errorf("opening as another login: %v", err)
	}
	if log.count("REASSIGN OWNED BY "+l.a+" TO "+l.owner) != 1 {
		t.Errorf("the log has no remedy:\n%s", log.text.String())
	}

	// A backup delays the transfer, but neither the start nor the application's events.
	backup := connect(t, l.dsn)
	_, err = backup.Exec(t.Context(), `BEGIN; LOCK TABLE surehook.outbox IN ACCESS SHARE MODE`)
	must(t, err)
	open := reopenable(t, l.as(t, l.a), log.options())
	open()
	if log.count("cannot transfer") != 1 {
		t.Errorf("the log has no warning:\n%s", log.text.String())
	}
	enqueue(t, l.admin, `SELECT surehook.enqueue('a', '1')`)
	must(t, backup.Close(t.Context()))

	open()
	if names := l.notOwned(t); names != "invoices" {
		t.Errorf("the login owns %q, want only the table that is not Surehook's", names)
	}
	enqueue(t, l.admin, `SELECT surehook.enqueue('a', '2')`)
}

func TestReplacedPasswordFileIsReadAgain(t *testing.T) {
	t.Parallel()
	server := own(t)
	dsn := server.DSN("postgres")
	admin := connect(t, dsn)
	must(t, os.WriteFile(enqueue(t, admin, `SHOW hba_file`), []byte("host all postgres 127.0.0.1/32 trust\nhost all all 127.0.0.1/32 scram-sha-256\n"), 0o600))
	must(t, server.SetSettings(t.Context(), nil))
	exec(t, dsn, `CREATE ROLE node LOGIN; GRANT CREATE ON DATABASE postgres TO node`)
	file := filepath.Join(t.TempDir(), "pgpass")
	rotate := func(password string) {
		exec(t, dsn, `ALTER ROLE node PASSWORD '`+password+`'`)
		must(t, os.WriteFile(file+".new", []byte("*:*:*:node:"+password+"\n"), 0o600))
		must(t, os.Rename(file+".new", file))
	}
	rotate("token-1")
	var log logBuffer
	s, err := Open(t.Context(), fmt.Sprintf("host=127.0.0.1 port=%d dbname=postgres user=node passfile='%s'", server.Port(), file), log.options())
	must(t, err)
	t.Cleanup(s.die)
	task := s.connConfig()

	rotate("token-2")
	exec(t, dsn, `SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE usename = 'node'`)
	testkit.WaitFor(t, time.Minute, "a write", func() bool { return s.Health(t.Context()) == nil })
	testkit.WaitFor(t, time.Minute, "the heartbeat and the listener", func() bool {
		return countOf(t, admin, `pg_stat_activity WHERE application_name = 'surehook heartbeat' OR query LIKE 'LISTEN %'`) == 2
	})
	must(t, migrate(t.Context(), func() *pgx.ConnConfig { return task }, s.opt))
	if log.count("token-") > 0 {
		t.Error("the log has a password")
	}
}
