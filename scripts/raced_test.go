//go:build unix

package scripts

import (
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

func TestRaceRunSelectsThePackagesWithConcurrency(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":             "module example.com/m\n",
		"sequential/a.go":    "package a\n\n// We go on.\nfunc A() {}\n",
		"goroutine/a.go":     "package a\n\nfunc A() {\n\tgo A()\n}\n",
		"parallel/a.go":      "package a\n",
		"parallel/a_test.go": "package a\n\nimport \"testing\"\n\nfunc TestA(t *testing.T) { t.Parallel() }\n",
		"e2e/a.go":           "package a\n\nfunc A() {\n\tgo A()\n}\n",
	} {
		writeFile(t, filepath.Join(dir, name), text)
	}
	cmd := exec.CommandContext(t.Context(), filepath.Join(testkit.Root(t), "scripts/raced.sh"), "./...")
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if want := "example.com/m/goroutine\nexample.com/m/parallel\n"; err != nil || string(out) != want {
		t.Errorf("got %q and %v, want %q", out, err, want)
	}
}
