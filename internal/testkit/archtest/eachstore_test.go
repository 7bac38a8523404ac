package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// storeRunners lists the functions that may run a caller's test on several stores, as "directory.function".
var storeRunners = []string{
	"internal/testkit/enginetest.EachStore",
	"internal/testkit/enginetest.OneStore",
	"engine.eachCorrection",           // repeats a test for four clock corrections
	"engine.withAndWithoutShortcuts",  // repeats a test behind a wrapper
	"internal/server/console.stories", // chooses one store, except in a full run
}

// runsTestOnStores reports whether fn takes a function and calls it in a subtest for a store.
func runsTestOnStores(fn *ast.FuncDecl) bool {
	for node := range ast.Preorder(fn) {
		call, ok := node.(*ast.CallExpr)
		if ok && startsStoreSubtest(call) && callsParameter(call, fn) {
			return true
		}
	}
	return false
}

func startsStoreSubtest(call *ast.CallExpr) bool {
	switch types.ExprString(call.Fun) {
	case "enginetest.EachStore", "enginetest.OneStore":
		return true
	case "t.Run":
		name := strings.ToLower(types.ExprString(call.Args[0]))
		return name == `"postgres"` || name == `"postgresql"`
	}
	return false
}

// callsParameter reports whether the code in node calls one of fn's parameters.
func callsParameter(node ast.Node, fn *ast.FuncDecl) bool {
	var parameters []string
	for _, field := range fn.Type.Params.List {
		for _, name := range field.Names {
			parameters = append(parameters, name.Name)
		}
	}
	for node := range ast.Preorder(node) {
		call, ok := node.(*ast.CallExpr)
		if ok && slices.Contains(parameters, types.ExprString(call.Fun)) {
			return true
		}
	}
	return false
}

func findStoreRunners(t *testing.T, path string, source any) (names []string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), path, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for _, decl := range file.Decls {
		if fn, ok := decl.(*ast.FuncDecl); ok && runsTestOnStores(fn) {
			names = append(names, fn.Name.Name)
		}
	}
	return names
}

func TestOnlyEachStoreRunsATestOnBothStores(t *testing.T) {
	root, paths := files(t)
	for _, path := range paths {
		dir, err := filepath.Rel(root, filepath.Dir(path))
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range findStoreRunners(t, path, nil) {
			if !slices.Contains(storeRunners, filepath.ToSlash(dir)+"."+name) {
				t.Errorf("%s: %s runs a test on the stores; call enginetest.EachStore in the test, with a constructor that takes the DSN", path, name)
			}
		}
	}
}

func TestFindStoreRunners(t *testing.T) {
	const source = `package x
func wrapper(t *testing.T, test func(*site)) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) { test(newSite(t, dsn)) })
}
func pair(t *testing.T, test func(string)) {
	t.Run("SQLite", func(t *testing.T) { test("") })
	t.Run("PostgreSQL", func(t *testing.T) { test(pgserver.Database(t)) })
}
func protocols(t *testing.T, test func(bool)) { t.Run("HTTP2", func(t *testing.T) { test(true) }) }
func TestSite(t *testing.T) {
	enginetest.EachStore(t, func(t *testing.T, dsn string) { newSite(t, dsn) })
}`
	want := []string{"wrapper", "pair"}
	if got := findStoreRunners(t, "x.go", source); !slices.Equal(got, want) {
		t.Errorf("found %q, want %q", got, want)
	}
}
