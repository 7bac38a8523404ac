package archtest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
)

const (
	maxFunc    = 70 // lines, from "func" to the closing brace
	maxMethods = 40 // of one type of the engine, without those in tests and generated files
)

// largeTypes lists the engine's types with more than maxMethods, as "directory.Type", and their
// numbers of methods. Lower a number when a type shrinks. Never raise one or add a type: extract a part.
var largeTypes = map[string]int{
	"engine/internal/dispatch.Dispatcher": 64,
}

// limitsMethods reports whether maxMethods applies in a directory. It keeps the engine's parts
// small. Elsewhere, a type with one method per route, command or query grows with the product.
func limitsMethods(dir string) bool {
	return dir == "engine" || strings.HasPrefix(dir, "engine/internal/")
}

// sizes is the measurement of one file.
type sizes struct {
	funcLines map[string]int // by name, with the receiver's type
	methods   map[string]int // by type
}

// measure returns no sizes for a generated file.
func measure(fset *token.FileSet, path string, src any) (sizes, error) {
	s := sizes{funcLines: map[string]int{}, methods: map[string]int{}}
	f, err := parser.ParseFile(fset, path, src, parser.ParseComments|parser.SkipObjectResolution)
	if err != nil || ast.IsGenerated(f) {
		return s, err
	}
	for _, d := range f.Decls {
		fn, ok := d.(*ast.FuncDecl)
		if !ok {
			continue
		}
		name := fn.Name.Name
		if fn.Recv != nil {
			receiver := receiverType(fn)
			if !isPublicEngineMethod(f, fn) {
				s.methods[receiver]++
			}
			name = receiver + "." + name
		}
		s.funcLines[name] = max(s.funcLines[name], fset.Position(fn.End()).Line-fset.Position(fn.Pos()).Line+1)
	}
	return s, nil
}

// isPublicEngineMethod reports the methods that only forward to a part. They are permanent,
// and TestEnginePackageCommentListsEveryMethod limits their number.
func isPublicEngineMethod(f *ast.File, fn *ast.FuncDecl) bool {
	return f.Name.Name == "engine" && isEngineMethod(fn) && fn.Name.IsExported()
}

// receiverType returns the name of a method's type, without a star or type parameters.
func receiverType(fn *ast.FuncDecl) string {
	name, _, _ := strings.Cut(types.ExprString(fn.Recv.List[0].Type), "[")
	return strings.TrimPrefix(name, "*")
}

// files lists the module's .go files, those that no build would take included.
func files(t *testing.T) (root string, paths []string) {
	t.Helper()
	for _, p := range packages(t) {
		if p.name() == "" {
			root = p.Dir
		}
	}
	if root == "" {
		t.Fatal("the module has no root package")
	}
	err := filepath.WalkDir(root, func(path string, d os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && path != root && slices.ContainsFunc([]string{".", "_", "node_modules", "vendor"}, func(p string) bool { return strings.HasPrefix(d.Name(), p) }) {
			return filepath.SkipDir
		}
		if strings.HasSuffix(path, ".go") && !d.IsDir() {
			paths = append(paths, path)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return root, paths
}

func TestFunctionsAndTypesStaySmall(t *testing.T) {
	root, paths := files(t)
	fset := token.NewFileSet()
	methods := map[string]int{}
	for _, path := range paths {
		rel, err := filepath.Rel(root, path)
		if err != nil {
			t.Fatal(err)
		}
		s, err := measure(fset, path, nil)
		if err != nil {
			t.Fatal(err)
		}
		for name, lines := range s.funcLines {
			if lines > maxFunc {
				t.Errorf("%s: %s has %d lines; %d are allowed", rel, name, lines, maxFunc)
			}
		}
		dir := filepath.ToSlash(filepath.Dir(rel))
		if strings.HasSuffix(path, "_test.go") || !limitsMethods(dir) {
			continue
		}
		for name, n := range s.methods {
			methods[dir+"."+name] += n
		}
	}
	for _, problem := range checkMethodCounts(methods, largeTypes) {
		t.Error(problem)
	}
}

func checkMethodCounts(methods, exceptions map[string]int) (problems []string) {
	for name, n := range methods {
		if allowed := max(exceptions[name], maxMethods); n > allowed {
			problems = append(problems, fmt.Sprintf("%s has %d methods; %d are allowed", name, n, allowed))
		}
	}
	for name, listed := range exceptions {
		switch n := methods[name]; {
		case n <= maxMethods:
			problems = append(problems, fmt.Sprintf("%s has %d methods: remove it from largeTypes", name, n))
		case n < listed:
			problems = append(problems, fmt.Sprintf("%s has %d methods: lower its number in largeTypes", name, n))
		}
	}
	return problems
}

func TestOnlyTheEngineHasALimitOnMethods(t *testing.T) {
	for dir, want := range map[string]bool{
		"engine":                            true,
		"engine/internal/intake":            true,
		"engine/internal/dispatch/schedule": true,
		"client":                            false,
		"internal/core/engineparts":         false,
		"internal/service":                  false,
		"store/postgres":                    false,
	} {
		if got := limitsMethods(dir); got != want {
			t.Errorf("limitsMethods(%q) = %t, want %t", dir, got, want)
		}
	}
}

func TestLargeTypesMayOnlyShrink(t *testing.T) {
	for _, c := range []struct {
		methods, listed int
		ok              bool
	}{
		{maxMethods, 0, true},
		{maxMethods + 1, 0, false},
		{50, 50, true},
		{51, 50, false},
		{49, 50, false},
		{maxMethods, maxMethods, false},
	} {
		exceptions := map[string]int{}
		if c.listed > 0 {
			exceptions["x.T"] = c.listed
		}
		if problems := checkMethodCounts(map[string]int{"x.T": c.methods}, exceptions); (len(problems) == 0) != c.ok {
			t.Errorf("%+v: %q", c, problems)
		}
	}
}

func TestMeasure(t *testing.T) {
	src := "package x\n\nfunc a() {}\n\nfunc (T[X]) b() {\n\treturn\n}\n\nfunc (*T[X]) c() {}\n"
	s, err := measure(token.NewFileSet(), "x.go", src)
	want := sizes{funcLines: map[string]int{"a": 1, "T.b": 3, "T.c": 1}, methods: map[string]int{"T": 2}}
	if err != nil || !reflect.DeepEqual(s, want) {
		t.Errorf("%v, %v", s, err)
	}
	if s, _ := measure(token.NewFileSet(), "x.go", "// Code generated by x. DO NOT EDIT.\n\n"+src); len(s.funcLines) > 0 {
		t.Error("a generated file was measured")
	}
}
