package surfacetest

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

func pythonFacts(t *testing.T) facts {
	python := testkit.Program(t, "python3")
	source := filepath.Join(testkit.Root(t), "sdk", "python", "surehook")
	return printedFacts(t, python, "testdata/exports.py", source)
}

func typeScriptFacts(t *testing.T) facts {
	node := testkit.Program(t, "node")
	source := filepath.Join(testkit.Root(t), "sdk", "typescript")
	modules := testkit.NodeModules(t, "sdk-typescript", source)
	return printedFacts(t, node, "testdata/exports.mjs", source, modules)
}

// printedFacts runs a program that prints one fact on each line.
func printedFacts(t *testing.T, program string, args ...string) facts {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, &stderr)
	}
	found := facts{}
	for line := range strings.Lines(string(out)) {
		found.add(strings.TrimSpace(line))
	}
	return found
}
