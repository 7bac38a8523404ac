// Package enqueue runs the snippets of docs/enqueue.md.
package enqueue

import (
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

func TestMain(m *testing.M) { os.Exit(pgserver.Main(m)) }

func TestPython(t *testing.T) {
	python := testkit.Venv(t, "integrate-python", "../integrate/testdata/requirements.txt")
	checkDrivers(t, t.TempDir(), "drivers.py", []string{"psycopg", "Django", "SQLAlchemy"}, python)
}

func TestTypeScript(t *testing.T) {
	dir := t.TempDir()
	must(t, os.Symlink(testkit.NodeModules(t, "integrate-node", "../integrate/testdata"), filepath.Join(dir, "node_modules")))
	checkDrivers(t, dir, "drivers.mjs", []string{"node-postgres", "postgres.js", "Drizzle"}, "node")
}

// application creates the application's table and role, and returns the address with which it connects.
func application(t *testing.T, dsn string) string {
	t.Helper()
	conn, err := pgx.Connect(t.Context(), dsn)
	if err != nil {
		t.Fatal(err)
	}
	name, password := "app_"+strings.ToLower(rand.Text()), rand.Text()
	t.Cleanup(func() {
		if _, err := conn.Exec(context.Background(), fmt.Sprintf(`DROP OWNED BY %[1]s; DROP ROLE %[1]s`, name)); err != nil {
			t.Error(err)
		}
		_ = conn.Close(context.Background())
	})
	if _, err := conn.Exec(t.Context(), fmt.Sprintf(`CREATE ROLE %[1]s LOGIN PASSWORD '%[2]s'; CREATE TABLE orders (id text PRIMARY KEY, total numeric);
		GRANT INSERT ON orders TO %[1]s; GRANT USAGE ON SCHEMA surehook TO %[1]s; GRANT EXECUTE ON FUNCTION surehook.enqueue TO %[1]s`, name, password)); err != nil {
		t.Fatal(err)
	}
	u, err := url.Parse(dsn)
	if err != nil {
		t.Fatal(err)
	}
	u.User = url.UserPassword(name, password)
	return u.String()
}

func command(t *testing.T, dir string, env []string, name string, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)
	return cmd
}

// run returns a command's output, or fails the test.
func run(t *testing.T, dir string, env []string, name string, args ...string) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd := command(t, dir, env, name, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s%s", name, strings.Join(args, " "), err, out, stderr.String())
	}
	return string(out)
}
