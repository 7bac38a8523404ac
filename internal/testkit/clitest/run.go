package clitest

import (
	"bytes"
	"context"
	"os"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/surehook/surehook/internal/cli"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// Run runs a command in this process.
func Run(t *testing.T, environ []string, stdin string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	code = cli.Main(t.Context(), cli.Env{Args: args, Environ: environ, Stdin: strings.NewReader(stdin), Stdout: &out, Stderr: &errs})
	return code, out.String(), errs.String()
}

// AdminKey is an admin key for test servers.
const AdminKey = "planted-admin-key-0123456789"

// ExpectHealth runs healthcheck, and checks its exit code and output.
func ExpectHealth(t *testing.T, want int, says string, environ []string, args ...string) {
	t.Helper()
	code, out, errs := Run(t, environ, "", append([]string{"healthcheck"}, args...)...)
	if code != want || !strings.Contains(out+errs, says) || strings.Contains(errs, "hunter2") {
		t.Errorf("%v %v: exit %d, want %d and %q\n%s%s", environ, args, code, want, says, out, errs)
	}
}

// Main is the TestMain of a package that uses this one. It puts the test binary on the PATH as
// surehook, and stops the shared PostgreSQL server after the tests.
func Main(m *testing.M) {
	testscript.Main(pgserver.Suite{M: m}, map[string]func(){"surehook": func() { os.Exit(cli.Main(context.Background(), cli.Process())) }})
}
