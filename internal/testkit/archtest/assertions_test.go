package archtest

import (
	"go/ast"
	"go/token"
	"go/types"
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
	code := checkedProduct(t)
	example := code.example(t, `package example
		import "`+module+`"
		func f(q surehook.Queue, v any) { _ = q.(interface{ Flush() }); _ = v.(surehook.Store); _ = v.(error) }`)
	if n := len(storeAssertions(example.files, example.info)); n != 2 {
		t.Fatalf("the rule found %d of 2 assertions in its example", n)
	}
	for _, p := range code.packages {
		for _, pos := range storeAssertions(p.files, p.info) {
			t.Errorf("%s asserts the type of a store: add a field to storage.Capabilities", code.fset.Position(pos))
		}
	}
}
