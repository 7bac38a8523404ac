package deploy

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

// promtool finds the program on the PATH, or where the install script puts it.
func promtool(t *testing.T) string {
	t.Helper()
	path, err := filepath.Abs(testkit.Program(t, "promtool", "../bin/tools/promtool"))
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// tool runs promtool in a directory.
func tool(t *testing.T, dir string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), promtool(t), args...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("promtool %v: %v\n%s", args, err, out)
	}
}
