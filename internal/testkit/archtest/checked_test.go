package archtest

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"sync"
	"testing"
)

// checkedCode is the product's source with its types, without tests and exempt packages.
type checkedCode struct {
	fset     *token.FileSet
	importer types.Importer
	packages []checkedPackage
}

type checkedPackage struct {
	name  string // the path within the module
	files []*ast.File
	info  *types.Info
}

var productCache struct {
	sync.Mutex
	code *checkedCode
}

// checkedProduct type-checks the product once for all tests.
func checkedProduct(t *testing.T) *checkedCode {
	t.Helper()
	productCache.Lock()
	defer productCache.Unlock()
	if productCache.code != nil {
		return productCache.code
	}
	code := &checkedCode{fset: token.NewFileSet()}
	code.importer = importer.ForCompiler(code.fset, "gc", exportData(t, module+"/internal/cli", module+"/receiver"))
	for _, p := range packages(t) {
		if isExempt(p.name()) {
			continue
		}
		var files []*ast.File
		for _, name := range p.GoFiles {
			files = append(files, code.parse(t, filepath.Join(p.Dir, name), nil))
		}
		code.packages = append(code.packages, code.check(t, p.ImportPath, files...))
	}
	productCache.code = code
	return code
}

// example type-checks a file that may import the product's packages.
func (c *checkedCode) example(t *testing.T, source string) checkedPackage {
	t.Helper()
	return c.check(t, "example", c.parse(t, "example.go", source))
}

func (c *checkedCode) parse(t *testing.T, path string, source any) *ast.File {
	t.Helper()
	file, err := parser.ParseFile(c.fset, path, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func (c *checkedCode) check(t *testing.T, path string, files ...*ast.File) checkedPackage {
	t.Helper()
	info := &types.Info{
		Types:      map[ast.Expr]types.TypeAndValue{},
		Uses:       map[*ast.Ident]types.Object{},
		Selections: map[*ast.SelectorExpr]*types.Selection{},
	}
	config := types.Config{Importer: c.importer}
	if _, err := config.Check(path, c.fset, files, info); err != nil {
		t.Fatal(err)
	}
	return checkedPackage{name: name(path), files: files, info: info}
}
