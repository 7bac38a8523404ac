// Package testkit has the test helpers that import no other Surehook package.
// It also decides which tier a test belongs to.
package testkit

import (
	"os/exec"
	"path/filepath"
	"testing"
)

// installHint tells the reader of a failed test how to get a missing program.
const installHint = "run scripts/install-test-deps.sh test-all"

// Program returns the path of the named program, or of the first alternative
// that exists. It also searches bin/tools, where the install script puts some.
// It leaves the test to make test-all, where a missing program fails it.
func Program(t testing.TB, name string, alternatives ...string) string {
	t.Helper()
	Needs(t, filepath.Base(name))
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
