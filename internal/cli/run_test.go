package cli

import (
	"bytes"
	"context"
	"os"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// run runs a command in this process.
func run(t *testing.T, environ []string, stdin string, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	code = Main(t.Context(), Env{Args: args, Environ: environ, Stdin: strings.NewReader(stdin), Stdout: &out, Stderr: &errs})
	return code, out.String(), errs.String()
}

const testAdmin = "planted-admin-key-0123456789"

func expectHealth(t *testing.T, want int, says string, environ []string, args ...string) {
	t.Helper()
	code, out, errs := run(t, environ, "", append([]string{"healthcheck"}, args...)...)
	if code != want || !strings.Contains(out+errs, says) || strings.Contains(errs, "hunter2") {
		t.Errorf("%v %v: exit %d, want %d and %q\n%s%s", environ, args, code, want, says, out, errs)
	}
}

func runTests(m *testing.M) {
	testscript.Main(pgserver.Suite{M: m}, map[string]func(){"surehook": func() { os.Exit(Main(context.Background(), Process())) }})
}
