package archtest

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const minCoreLines = 100

// pinnedCore lists the packages that cannot join core/storage, because released methods
// of the stores name their types. They may be small.
var pinnedCore = map[string]bool{
	"internal/core/attemptlog": true,
	"internal/core/claim":      true,
	"internal/core/messagelog": true,
}

// layer returns the layer of docs/ARCHITECTURE.md that a package belongs to. The engine
// and its internal packages count as one, since engine/internal can hold what they share.
func layer(name string) string {
	parts := strings.Split(name, "/")
	if parts[0] != "internal" {
		return parts[0]
	}
	switch parts[1] {
	case "app", "cli", "config":
		return "cmd"
	case "sentinel":
		return "relay"
	}
	return parts[1]
}

func TestCorePackagesAreSharedAndNotTiny(t *testing.T) {
	users := map[string]map[string]bool{} // the layers that import each package
	for _, p := range packages(t) {
		if isExempt(p.name()) {
			continue
		}
		for _, path := range p.Imports {
			if users[path] == nil {
				users[path] = map[string]bool{}
			}
			users[path][layer(p.name())] = true
		}
	}
	for _, p := range packages(t) {
		if layer(p.name()) != "core" {
			continue
		}
		if len(users[p.ImportPath]) < 2 {
			t.Errorf("%s is imported by fewer than two layers: move it to the layer that uses it", p.name())
		}
		if pinnedCore[p.name()] {
			continue
		}
		if lines := countLines(t, p); lines < minCoreLines {
			t.Errorf("%s has only %d lines: merge it into a related package", p.name(), lines)
		}
	}
}

func countLines(t *testing.T, p pkg) (lines int) {
	for _, file := range p.GoFiles {
		source, err := os.ReadFile(filepath.Join(p.Dir, file))
		if err != nil {
			t.Fatal(err)
		}
		lines += bytes.Count(source, []byte("\n"))
	}
	return lines
}
