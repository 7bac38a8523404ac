package archtest

import (
	"go/ast"
	"go/types"
	"strings"
	"testing"
)

// guardedMethods returns the methods of surehook.Store that storage.Guarded also has, by name.
func guardedMethods(t *testing.T, code *checkedCode) map[string]types.Type {
	t.Helper()
	methodsOf := func(path, typeName string) *types.MethodSet {
		p, err := code.importer.Import(path)
		if err != nil {
			t.Fatal(err)
		}
		return types.NewMethodSet(p.Scope().Lookup(typeName).Type())
	}
	guarded := methodsOf(module+"/internal/core/storage", "Guarded")
	methods := map[string]types.Type{}
	for method := range methodsOf(module, "Store").Methods() {
		if name := method.Obj().Name(); guarded.Lookup(nil, name) != nil {
			methods[name] = method.Obj().Type()
		}
	}
	return methods
}

// unguardedUses returns the uses of some methods. It compares names and signatures, so it
// also finds them on a concrete store and on a narrower interface.
func unguardedUses(p checkedPackage, methods map[string]types.Type) (found []*ast.SelectorExpr) {
	for _, file := range p.files {
		for _, decl := range file.Decls {
			for node := range ast.Preorder(decl) {
				selector, ok := node.(*ast.SelectorExpr)
				if !ok {
					continue
				}
				signature := methods[selector.Sel.Name]
				selection := p.info.Selections[selector]
				if signature == nil || selection == nil {
					continue
				}
				if !types.Identical(selection.Obj().Type(), signature) {
					continue
				}
				if !overrides(p, decl, selector.Sel.Name, signature) {
					found = append(found, selector)
				}
			}
		}
	}
	return found
}

// overrides reports whether decl is a wrapper's version of a store's method. Such a method may
// forward the call, because the rule applies to its callers in turn.
func overrides(p checkedPackage, decl ast.Decl, name string, signature types.Type) bool {
	method, ok := decl.(*ast.FuncDecl)
	if !ok || method.Recv == nil {
		return false
	}
	if method.Name.Name != name {
		return false
	}
	object, _, _ := types.LookupFieldOrMethod(p.info.TypeOf(method.Recv.List[0].Type), true, nil, name)
	return types.Identical(object.Type(), signature)
}

// A direct call would silently run without the rules that protect pending deliveries.
func TestStoreRulesCannotBeBypassed(t *testing.T) {
	code := checkedProduct(t)
	methods := guardedMethods(t, code)
	example := code.example(t, `package example
		import ("context"; "time"; "`+module+`"; "`+module+`/store/sqlite"; "`+module+`/internal/core/storage")
		type narrow interface { Prune(context.Context, time.Time, int) (int64, bool, error) }
		func direct(s surehook.Store, q surehook.Queue, n narrow, c *sqlite.Store) {
			s.AdvanceReplay(nil, nil, nil)
			q.Record(nil, nil, nil)
			_, _, _, _ = n.Prune, c.PruneTenant, surehook.Queue.Expire, s.EndReplay
		}
		type part struct{ store surehook.Store }
		func (p part) End() { _ = p.store.End }

		type wrapper struct{ surehook.Store }
		func (w *wrapper) AdvanceReplay(ctx context.Context, r *surehook.Replay, events []int64) error {
			return w.Store.AdvanceReplay(ctx, r, events)
		}
		func allowed(s surehook.Store, r storage.Recovery) { _, _, _ = storage.Guard(s).Prune, s.Claim, r.End }`)
	var names []string
	for _, use := range unguardedUses(example, methods) {
		names = append(names, use.Sel.Name)
	}
	const want = "AdvanceReplay Record Prune PruneTenant Expire EndReplay End"
	if got := strings.Join(names, " "); got != want {
		t.Fatalf("the rule found %q in its example, want %q", got, want)
	}
	for _, p := range code.packages {
		if p.name == "internal/core/storage" || strings.HasPrefix(p.name, "store/") {
			continue
		}
		for _, use := range unguardedUses(p, methods) {
			t.Errorf("%s uses the store's %s directly: call it through storage.Guard", code.fset.Position(use.Pos()), use.Sel.Name)
		}
	}
}
