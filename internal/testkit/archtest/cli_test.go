package archtest

import (
	"slices"
	"strings"
	"testing"
)

const cliRoot = "internal/cli"

// cliRole orders the parts of the CLI. A part never imports one with a higher role.
type cliRole int

const (
	cliShared  cliRole = iota // code for several groups, without commands
	cliMainJob                // commands that publish, deliver and manage webhooks
	cliAround                 // all other commands
)

// cliParts lists the directories of internal/cli, and the parts besides kit that each may
// import. A subdirectory belongs to its parent's part.
var cliParts = []struct {
	name    string
	role    cliRole
	imports []string
}{
	{"kit", cliShared, nil},
	{"applyfile", cliShared, nil},
	{"eventfile", cliShared, nil},
	{"changeset", cliShared, nil},

	{"deliveries", cliMainJob, nil},
	{"events", cliMainJob, []string{"deliveries", "eventfile"}},
	{"endpoints", cliMainJob, []string{"deliveries"}},
	{"eventtypes", cliMainJob, []string{"applyfile", "changeset"}},
	{"tenants", cliMainJob, nil},
	{"access", cliMainJob, nil},

	{"customprofiles", cliAround, []string{"applyfile"}},
	{"apply", cliAround, []string{"applyfile", "changeset"}},
	{"migration", cliAround, []string{"changeset"}},
	{"receiving", cliAround, []string{"customprofiles"}},
	{"sources", cliAround, nil},
	{"status", cliAround, nil},
	{"agents", cliAround, nil},
	{"relay", cliAround, nil},
	{"operator", cliAround, []string{"relay"}},
	{"demo", cliAround, []string{"eventfile"}},
}

// cliPart returns "" for package cli itself, and reports false for a package outside it.
func cliPart(importPath string) (part string, inCLI bool) {
	dir, inCLI := strings.CutPrefix(name(importPath)+"/", cliRoot+"/")
	part, _, _ = strings.Cut(dir, "/")
	return part, inCLI
}

func TestCLIMainJobImportsNoOtherCommands(t *testing.T) {
	roles := map[string]cliRole{}
	for _, part := range cliParts {
		for _, imported := range part.imports {
			role, listed := roles[imported]
			if !listed {
				t.Errorf("%s may import %s, which is not listed before it", part.name, imported)
			}
			if role > part.role {
				t.Errorf("%s may import %s, which has a higher role", part.name, imported)
			}
		}
		roles[part.name] = part.role
	}
}

func TestCLIGroupsImportOnlyTheirListedParts(t *testing.T) {
	allowed := map[string][]string{}
	for _, part := range cliParts {
		allowed[part.name] = append([]string{part.name, "kit"}, part.imports...)
	}
	for _, p := range packages(t) {
		from, inCLI := cliPart(p.ImportPath)
		if !inCLI || from == "" {
			continue
		}
		if allowed[from] == nil {
			t.Errorf("%s is not in cliParts: add it", p.name())
			continue
		}
		for _, path := range p.Imports {
			to, inCLI := cliPart(path)
			if inCLI && !slices.Contains(allowed[from], to) {
				t.Errorf("%s imports %s, but may import only %v: move what they share to kit", p.name(), name(path), allowed[from])
			}
		}
	}
}
