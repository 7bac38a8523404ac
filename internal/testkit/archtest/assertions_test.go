package archtest

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"testing"
)

// storePackages declare the interfaces of stores.
var storePackages = []string{
	module,
	module + "/internal/core/attemptlog",
	module + "/internal/core/claim",
	module + "/internal/core/messagelog",
	module + "/internal/core/storage",
}

// isStore reports whether t is an interface with a method of a store.
func isStore(t types.Type) bool {
	contract, ok := t.Underlying().(*types.Interface)
	if !ok {
		return false
	}
	for method := range contract.Methods() {
		if method.Pkg() != nil && slices.Contains(storePackages, method.Pkg().Path()) {
			return true
		}
	}
	return false
}

// storeAssertions returns the type assertions and type switches from or to a store interface.
func storeAssertions(files []*ast.File, info *types.Info) (found []token.Pos) {
	for _, file := range files {
		for node := range ast.Preorder(file) {
			assertion, ok := node.(*ast.TypeAssertExpr)
			if !ok {
				continue
			}
			fromStore := isStore(info.TypeOf(assertion.X))
			toStore := assertion.Type != nil && isStore(info.TypeOf(assertion.Type))
			if fromStore || toStore {
				found = append(found, assertion.Pos())
			}
		}
	}
	return found
}

// A type assertion fails silently on a wrapped store.
func TestNoTypeAssertionsOnStores(t *testing.T) {
	fset := token.NewFileSet()
	config := types.Config{Importer: importer.ForCompiler(fset, "gc", exportData(t, module+"/internal/cli", module+"/store/storetest", module+"/receiver"))}
	check := func(path string, files ...*ast.File) []token.Pos {
		info := &types.Info{Types: map[ast.Expr]types.TypeAndValue{}}
		if _, err := config.Check(path, fset, files, info); err != nil {
			t.Fatal(err)
		}
		return storeAssertions(files, info)
	}
	parse := func(path string, source any) *ast.File {
		file, err := parser.ParseFile(fset, path, source, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		return file
	}

	example := parse("example.go", `package example
		import "`+module+`"
		func f(q surehook.Queue, v any) { _ = q.(interface{ Flush() }); _ = v.(surehook.Store); _ = v.(error) }`)
	if n := len(check("example", example)); n != 2 {
		t.Fatalf("the rule found %d of 2 assertions in its example", n)
	}
	for _, p := range packages(t) {
		if isExempt(p.name()) {
			continue
		}
		var files []*ast.File
		for _, name := range p.GoFiles {
			files = append(files, parse(filepath.Join(p.Dir, name), nil))
		}
		for _, pos := range check(p.ImportPath, files...) {
			t.Errorf("%s asserts the type of a store: add a field to storage.Capabilities", fset.Position(pos))
		}
	}
}
