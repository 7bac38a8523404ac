//go:build unix

package scripts

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

// make would take the name of a directory for a target that is up to date.
func TestCIRefusesAnUnknownStage(t *testing.T) {
	testkit.Program(t, "bash")
	out, err := exec.CommandContext(t.Context(), filepath.Join(testkit.Root(t), ".ci/run"), "engine").CombinedOutput()
	if err == nil || !strings.Contains(string(out), "unknown stage 'engine'") {
		t.Errorf("got %v, want an error that names the stage:\n%s", err, out)
	}
}

func TestEveryFailedStageIsReported(t *testing.T) {
	testkit.Program(t, "make")
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "Makefile"), "first third:\n\t@false\nsecond fourth:\n\t@echo ran $@\n")
	cmd := exec.CommandContext(t.Context(), filepath.Join(testkit.Root(t), "scripts/stages.sh"), "first", "second", "third", "fourth")
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err == nil {
		t.Error("the script succeeded although two stages failed")
	}
	for _, want := range []string{"ran second", "ran fourth", "FAILED stages: first third\n"} {
		if !strings.Contains(string(out), want) {
			t.Errorf("want %q in\n%s", want, out)
		}
	}
}
