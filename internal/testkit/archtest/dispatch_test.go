package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const dispatcher = "engine/internal/dispatch"

// dispatcherImports lists the parts of the dispatcher that each part may import. "" is the one that runs.
var dispatcherImports = map[string][]string{
	"":          {"request", "schedule", "fairshare"},
	"request":   nil,
	"schedule":  {"limiter", "breaker", "fairshare"},
	"limiter":   nil,
	"breaker":   nil,
	"fairshare": nil,
}

// deciders make decisions from their arguments alone.
var deciders = []string{"schedule", "limiter", "breaker"}

// deciderImports is all that they may import from outside the dispatcher.
var deciderImports = []string{
	"cmp", "iter", "math", "math/bits", "reflect", "slices", "time",
	"net/http", // for status codes
	"golang.org/x/time/rate",
	module, module + "/profile", module + "/internal/core/storage", module + "/internal/core/endpoint/retry",
	module + "/internal/core/endpoint/endpointstate",
}

// clockFunctions of package time read or wait for the clock.
var clockFunctions = []string{"Now", "Since", "Until", "After", "AfterFunc", "Sleep", "Tick", "NewTimer", "NewTicker"}

func dispatcherPart(importPath string) (part string, ok bool) {
	part, ok = strings.CutPrefix(name(importPath), dispatcher)
	return strings.TrimPrefix(part, "/"), ok
}

func TestDispatcherImportsPointOneWay(t *testing.T) {
	found := 0
	for _, p := range packages(t) {
		part, ok := dispatcherPart(p.ImportPath)
		if !ok {
			continue
		}
		found++
		for _, path := range p.Imports {
			imported, internal := dispatcherPart(path)
			switch {
			case internal && !slices.Contains(dispatcherImports[part], imported):
				t.Errorf("%s imports %s", p.ImportPath, path)
			case internal:
			case slices.Contains(deciders, part) && !slices.Contains(deciderImports, path):
				t.Errorf("%s imports %s, but must decide without locks or I/O", p.ImportPath, path)
			case part == "request" && name(path) == "internal/core/storage":
				t.Errorf("%s imports %s, but must not know the store", p.ImportPath, path)
			}
		}
	}
	if found != len(dispatcherImports) {
		t.Errorf("the dispatcher has %d packages, and dispatcherImports lists %d", found, len(dispatcherImports))
	}
}

func TestDecidersHaveNoClockOrGoroutines(t *testing.T) {
	fset := token.NewFileSet()
	for _, p := range packages(t) {
		part, ok := dispatcherPart(p.ImportPath)
		if !ok || !slices.Contains(deciders, part) {
			continue
		}
		for _, file := range p.GoFiles {
			parsed, err := parser.ParseFile(fset, filepath.Join(p.Dir, file), nil, parser.SkipObjectResolution)
			if err != nil {
				t.Fatal(err)
			}
			for node := range ast.Preorder(parsed) {
				if usesClockOrGoroutine(node) {
					t.Errorf("%s: a decision must not use the clock, goroutines or channels", fset.Position(node.Pos()))
				}
			}
		}
	}
}

func usesClockOrGoroutine(node ast.Node) bool {
	switch n := node.(type) {
	case *ast.GoStmt, *ast.SelectStmt, *ast.ChanType:
		return true
	case *ast.SelectorExpr:
		pkg, ok := n.X.(*ast.Ident)
		return ok && pkg.Name == "time" && slices.Contains(clockFunctions, n.Sel.Name)
	}
	return false
}
