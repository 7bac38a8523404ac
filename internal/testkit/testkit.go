// Package testkit has the test helpers that import no other Surehook package.
// It also decides which tests run under go test -short, which has to be quick
// and to pass on a machine that has only Go.
package testkit

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// installHint tells the reader of a failed test how to get a missing program.
const installHint = "run scripts/install-test-deps.sh, or use go test -short"

// extendedEnv turns off this package's skips. make race sets it, because it
// uses -short for smaller workloads but still has to cover PostgreSQL.
const extendedEnv = "SUREHOOK_TEST_EXTENDED"

// Minimal reports whether this run leaves out slow tests and tests that need
// more than Go. The answer does not depend on what is installed.
func Minimal() bool {
	return testing.Short() && os.Getenv(extendedEnv) == ""
}

// Slow skips a test that takes too long for a minimal run.
func Slow(t testing.TB) {
	t.Helper()
	if Minimal() {
		t.Skip("too slow for -short")
	}
}

// Needs skips the test in a minimal run, naming what it depends on.
func Needs(t testing.TB, what string) {
	t.Helper()
	if Minimal() {
		t.Skip("not run with -short: needs " + what)
	}
}

// Program returns the path of the named program, or of the first alternative
// that exists. It also searches bin/tools, where the install script puts some.
// It skips the test in a minimal run. In any other run, a missing program fails the test.
func Program(t testing.TB, name string, alternatives ...string) string {
	t.Helper()
	Needs(t, name)
	candidates := append([]string{name}, alternatives...)
	if root, err := ModuleRoot(); err == nil {
		candidates = append(candidates, filepath.Join(root, "bin", "tools", name))
	}
	for _, candidate := range candidates {
		if path, err := exec.LookPath(candidate); err == nil {
			return path
		}
	}
	t.Fatalf("%s is not installed: %s", name, installHint)
	return ""
}

// Python is like Program for a Python that can create virtual environments.
// Debian packages that part separately.
func Python(t testing.TB) string {
	t.Helper()
	path := Program(t, "python3")
	if err := exec.CommandContext(t.Context(), "python3", "-c", "import venv, ensurepip").Run(); err != nil {
		t.Fatalf("python3-venv is not installed (%v): %s", err, installHint)
	}
	return path
}
