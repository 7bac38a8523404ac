package main

import (
	"context"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/surehook/surehook/scripts/internal/testlog"
)

// concurrentCode matches the packages whose own goroutines share memory, so that all of their tests
// have concurrency. The others handle a request or a command at a time, unless a test makes several at once.
var concurrentCode = regexp.MustCompile(
	`/(engine|store|internal/(app|mail|relay|sentinel|source|server/(broker|inbound)|core/(egress|system)))(/|$)`)

// concurrent runs the tests of some packages that have concurrency. Each kind of package takes
// a single go test command, because parallel commands would each compile the dependencies.
func (r runner) concurrent(ctx context.Context, packages []string) (*testlog.Log, error) {
	whole, partly, tests, err := selectConcurrent(ctx, packages)
	if err != nil {
		return nil, err
	}
	var commands [][]string
	if len(whole) > 0 {
		commands = append(commands, whole)
	}
	if len(partly) > 0 {
		commands = append(commands, append([]string{"-run", pattern(tests)}, partly...))
	}
	total := new(testlog.Log)
	for _, args := range commands {
		log, err := goTest(ctx, slices.Concat(r.flags, args), r.out)
		if err != nil {
			return nil, err
		}
		merge(total, log)
	}
	return total, nil
}

// selectConcurrent returns the packages to run whole, and the others with the names of their concurrent tests.
func selectConcurrent(ctx context.Context, packages []string) (whole, partly, tests []string, err error) {
	list := exec.CommandContext(ctx, "go", append([]string{"list", "-f", "{{.ImportPath}} {{.Dir}}"}, packages...)...) //nolint:gosec // the developer's own arguments
	list.Stderr = os.Stderr
	out, err := list.Output()
	if err != nil {
		return nil, nil, nil, fmt.Errorf("listing the packages: %w", err)
	}
	for line := range strings.Lines(string(out)) {
		pkg, dir, _ := strings.Cut(strings.TrimSpace(line), " ")
		if concurrentCode.MatchString(pkg) {
			whole = append(whole, pkg)
			continue
		}
		names, err := concurrentTests(dir)
		if err != nil {
			return nil, nil, nil, err
		}
		if len(names) > 0 {
			partly = append(partly, pkg)
			tests = append(tests, names...)
		}
	}
	return whole, partly, tests, nil
}

// concurrentTests returns the tests in a directory that start a goroutine, themselves or in a
// helper that they call. Helpers are known only by name, so longer chains would select nearly every test.
func concurrentTests(dir string) ([]string, error) {
	files, err := filepath.Glob(filepath.Join(dir, "*_test.go"))
	if err != nil {
		return nil, err
	}
	const startsGoroutine = "Go"     // as in sync.WaitGroup and errgroup.Group
	callers := map[string][]string{} // by the name that they call
	for _, path := range files {
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		for _, decl := range file.Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if !ok || fn.Body == nil {
				continue
			}
			for node := range ast.Preorder(fn.Body) {
				switch node := node.(type) {
				case *ast.GoStmt:
					callers[startsGoroutine] = append(callers[startsGoroutine], fn.Name.Name)
				case *ast.CallExpr:
					for _, name := range calledNames(node) {
						callers[name] = append(callers[name], fn.Name.Name)
					}
				}
			}
		}
	}
	found := map[string]bool{}
	for _, name := range callers[startsGoroutine] {
		found[name] = true
		for _, caller := range callers[name] {
			found[caller] = true
		}
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(found)), func(name string) bool {
		return !strings.HasPrefix(name, "Test") || name == "TestMain"
	}), nil
}

// calledNames returns the name of a call's function, and the names that it is passed, as t.Run is.
func calledNames(call *ast.CallExpr) (names []string) {
	if method, ok := call.Fun.(*ast.SelectorExpr); ok {
		names = append(names, method.Sel.Name)
	}
	for _, expr := range append([]ast.Expr{call.Fun}, call.Args...) {
		if ident, ok := expr.(*ast.Ident); ok {
			names = append(names, ident.Name)
		}
	}
	return names
}
