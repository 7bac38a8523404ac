package archtest

import (
	"slices"
	"strings"
	"testing"
)

// coreGroups lists the directories of internal/core, and the other groups that each may
// import. A group may import only groups that are listed before it.
var coreGroups = []struct {
	name    string
	imports []string
}{
	{"text", nil},
	{"system", nil},
	{"secret", []string{"text", "system"}},
	{"egress", []string{"text", "system"}},
	{"event", []string{"text", "system", "egress"}},
	{"schema", []string{"text", "system", "event"}},
	{"wire", []string{"text", "system", "secret", "egress", "event"}},
	{"endpoint", []string{"text", "system", "secret", "event", "wire"}},
	{"storage", []string{"text", "system", "secret"}},
	{"engineparts", []string{"text", "system", "secret", "egress", "schema", "wire", "storage"}},
}

// pinnedStorage lists the packages of the storage group that cannot move into its
// directory, because released methods of the stores name their types.
var pinnedStorage = []string{"attemptlog", "claim", "messagelog"}

// coreGroup reports false for a package outside internal/core.
func coreGroup(importPath string) (group string, inCore bool) {
	dir, inCore := strings.CutPrefix(name(importPath), "internal/core/")
	group, _, _ = strings.Cut(dir, "/")
	if slices.Contains(pinnedStorage, group) {
		return "storage", inCore
	}
	return group, inCore
}

func TestCoreGroupsImportInOneDirection(t *testing.T) {
	allowed := map[string][]string{}
	for _, group := range coreGroups {
		for _, imported := range group.imports {
			if allowed[imported] == nil {
				t.Errorf("the group %s may import %s, which is not listed before it", group.name, imported)
			}
		}
		allowed[group.name] = append([]string{group.name}, group.imports...)
	}
	for _, p := range packages(t) {
		from, inCore := coreGroup(p.ImportPath)
		if !inCore {
			continue
		}
		if allowed[from] == nil {
			t.Errorf("%s is in no group: move it to one of coreGroups", p.name())
			continue
		}
		for _, path := range p.Imports {
			to, inCore := coreGroup(path)
			if inCore && !slices.Contains(allowed[from], to) {
				t.Errorf("%s imports %s, but its group may import only %v", p.name(), name(path), allowed[from])
			}
		}
	}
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

func TestCorePackagesAreShared(t *testing.T) {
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
		if strings.Count(p.name(), "/") > 3 { // a part of the package above it
			continue
		}
		if len(users[p.ImportPath]) < 2 {
			t.Errorf("%s is imported by fewer than two layers: move it to the layer that uses it", p.name())
		}
	}
}
