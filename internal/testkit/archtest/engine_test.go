package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// engineParts lists the parts of the engine, and the other parts that each may use. A part
// may use only parts that are listed before it. See docs/ARCHITECTURE.md.
var engineParts = []struct {
	name     string   // its files in engine are name.go and name_*.go
	packages []string // under engine/internal
	uses     []string
}{
	{"config", []string{"configcache"}, nil},
	{"erasure", []string{"retention", "clockwatch"}, nil},
	{"intake", []string{"intake"}, nil},
	{"inbox", []string{"inbox"}, []string{"config"}},
	{"status", []string{"progress"}, nil},
	{"profiles", nil, []string{"config"}},
	{"endpoints", []string{"endpoint"}, []string{"config", "intake", "inbox", "profiles"}},
	{"sentinels", nil, []string{"config", "endpoints"}},
	{"replay", []string{"replay"}, []string{"erasure", "endpoints", "status"}},
	{"pause", nil, []string{"config"}},
	{"cancellation", nil, []string{"replay"}},
	{"tenants", nil, []string{"config", "endpoints"}},
}

// The files of engine that belong to no part. All parts may use the base files, and the
// wiring files may use all parts.
var (
	engineBase   = []string{"audit.go", "ids.go"}
	engineWiring = []string{"doc.go", "engine.go", "options.go", "options_shared.go", "wiring.go", "jobs.go", "filelimit.go", "filelimit_unix.go", "filelimit_other.go"}
)

// engineBasePackages are the packages under engine/internal that all parts may use.
var engineBasePackages = []string{"auth", "dispatch", "fanout", "lifecycle", "membership", "meter"}

const (
	basePart   = "base"
	wiringPart = "wiring"
)

// partOfFile returns "" for a file that belongs nowhere.
func partOfFile(file string) string {
	if slices.Contains(engineBase, file) {
		return basePart
	}
	if slices.Contains(engineWiring, file) {
		return wiringPart
	}
	prefix, _, _ := strings.Cut(strings.TrimSuffix(file, ".go"), "_")
	for _, p := range engineParts {
		if p.name == prefix {
			return p.name
		}
	}
	return ""
}

// partOfPackage reports false for a package outside engine/internal.
func partOfPackage(importPath string) (part string, internal bool) {
	dir, internal := strings.CutPrefix(name(importPath), "engine/internal/")
	dir, _, _ = strings.Cut(dir, "/")
	if slices.Contains(engineBasePackages, dir) {
		return basePart, internal
	}
	for _, p := range engineParts {
		if slices.Contains(p.packages, dir) {
			return p.name, internal
		}
	}
	return "", internal
}

func mayUse(from, to string) bool {
	if from == to || from == wiringPart || to == basePart {
		return true
	}
	for _, p := range engineParts {
		if p.name == from {
			return slices.Contains(p.uses, to)
		}
	}
	return false
}

func TestEnginePartsHaveNoCycle(t *testing.T) {
	var earlier []string
	for _, p := range engineParts {
		for _, used := range p.uses {
			if !slices.Contains(earlier, used) {
				t.Errorf("%s uses %s, which is not listed before it", p.name, used)
			}
		}
		earlier = append(earlier, p.name)
	}
}

func TestEnginePackagesImportOnlyTheirParts(t *testing.T) {
	for _, p := range packages(t) {
		from, internal := partOfPackage(p.ImportPath)
		if !internal {
			continue
		}
		if from == "" {
			t.Errorf("%s belongs to no part of the engine", p.ImportPath)
		}
		for _, path := range p.Imports {
			if to, internal := partOfPackage(path); internal && !mayUse(from, to) {
				t.Errorf("%s imports %s, but %s may not use %s", p.ImportPath, path, from, to)
			}
		}
	}
}

// Only the methods of Engine may use it, and only a part's public file may declare them.
// Engine is declared in a wiring file, so this also keeps it out of the parts' fields.
func TestEngineFilesUseOnlyTheirParts(t *testing.T) {
	fset := token.NewFileSet()
	parsed, info := resolveEngine(t, fset)
	fileOf := func(pos token.Pos) string { return filepath.Base(fset.Position(pos).Filename) }
	for _, f := range parsed {
		file := fileOf(f.Pos())
		from := partOfFile(file)
		if from == "" {
			t.Errorf("engine/%s belongs to no part", file)
			continue
		}
		for _, decl := range f.Decls {
			if isEngineMethod(decl) && file == from+".go" {
				continue
			}
			for node := range ast.Preorder(decl) {
				ident, _ := node.(*ast.Ident)
				used := info.Uses[ident]
				if used == nil || !used.Pos().IsValid() {
					continue
				}
				to := partOfFile(fileOf(used.Pos()))
				if imported, ok := used.(*types.PkgName); ok {
					if part, internal := partOfPackage(imported.Imported().Path()); internal {
						to = part
					}
				}
				if !mayUse(from, to) {
					t.Errorf("%s: %s belongs to %s, which %s may not use", fset.Position(ident.Pos()), ident.Name, to, from)
				}
			}
		}
	}
}

func isEngineMethod(decl ast.Decl) bool {
	fn, ok := decl.(*ast.FuncDecl)
	return ok && fn.Recv != nil && receiverType(fn) == "Engine"
}

// resolveEngine resolves the identifiers of package engine. It does not load the imports,
// so their members stay unknown and the type errors are ignored.
func resolveEngine(t *testing.T, fset *token.FileSet) (parsed []*ast.File, _ *types.Info) {
	t.Helper()
	all := packages(t)
	engine := all[slices.IndexFunc(all, func(p pkg) bool { return p.name() == "engine" })]
	for _, file := range engine.GoFiles {
		f, err := parser.ParseFile(fset, filepath.Join(engine.Dir, file), nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		parsed = append(parsed, f)
	}
	info := &types.Info{Uses: map[*ast.Ident]types.Object{}}
	config := types.Config{Error: func(error) {}}
	_, _ = config.Check(engine.ImportPath, fset, parsed, info)
	return parsed, info
}

func TestEnginePackageCommentListsEveryMethod(t *testing.T) {
	fset := token.NewFileSet()
	parsed, _ := resolveEngine(t, fset)
	doc, err := os.ReadFile(filepath.Join(filepath.Dir(fset.Position(parsed[0].Pos()).Filename), "doc.go"))
	if err != nil {
		t.Fatal(err)
	}
	_, tasks, _ := strings.Cut(string(doc), "// # ")
	for _, f := range parsed {
		for _, decl := range f.Decls {
			if !isEngineMethod(decl) {
				continue
			}
			method := decl.(*ast.FuncDecl).Name
			if !method.IsExported() {
				continue
			}
			if n := strings.Count(tasks, "[Engine."+method.Name+"]"); n != 1 {
				t.Errorf("engine/doc.go lists %s %d times", method.Name, n)
			}
		}
	}
}
