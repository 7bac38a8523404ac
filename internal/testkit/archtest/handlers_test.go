package archtest

import (
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Transports may pass the engine or a store on to the service, but not call them.
func TestTransportsDoNotCallTheStoreOrTheEngine(t *testing.T) {
	fset := token.NewFileSet()
	config := types.Config{Importer: importer.ForCompiler(fset, "gc", exportData(t, module+"/internal/server/..."))}
	for _, p := range packages(t) {
		if !strings.HasPrefix(p.name(), "internal/server/") {
			continue
		}
		var files []*ast.File
		for _, name := range p.GoFiles {
			file, err := parser.ParseFile(fset, filepath.Join(p.Dir, name), nil, 0)
			if err != nil {
				t.Fatal(err)
			}
			files = append(files, file)
		}
		info := types.Info{Selections: map[*ast.SelectorExpr]*types.Selection{}}
		if _, err := config.Check(p.ImportPath, fset, files, &info); err != nil {
			t.Fatal(err)
		}
		for expr, selection := range info.Selections {
			if method, ok := selection.Obj().(*types.Func); ok && bypassesService(method) {
				t.Errorf("%s uses %s: add a use case to internal/service", fset.Position(expr.Pos()), method.FullName())
			}
		}
	}
}

func bypassesService(method *types.Func) bool {
	if method.Pkg() == nil {
		return false
	}
	pkg, receiver := method.Pkg().Path(), method.Signature().Recv().Type()
	if isCatalog(pkg) || pkg == module+"/internal/core/storage" && types.IsInterface(receiver) {
		return true
	}
	return pkg == module && types.IsInterface(receiver) || strings.HasPrefix(pkg, module+"/store/") ||
		slices.Contains([]string{"*" + module + "/engine.Engine", "*" + module + "/internal/sentinel.Service"}, receiver.String())
}

// The catalog does not authorize its callers. The test above covers a transport that gets
// hold of it without an import.
func TestOnlyUseCasesImportTheCatalog(t *testing.T) {
	for _, p := range packages(t) {
		if home, _, _ := floor(p.name()); home != "internal/service" && slices.ContainsFunc(p.Imports, isCatalog) {
			t.Errorf("%s imports the catalog: add a use case to internal/service", p.name())
		}
	}
}

func isCatalog(path string) bool {
	return strings.HasPrefix(path+"/", module+"/internal/service/catalog/")
}

// exportData finds the compiled type information of packages and their dependencies.
func exportData(t *testing.T, patterns ...string) importer.Lookup {
	args := []string{"list", "-export", "-deps", "-f", "{{.ImportPath}} {{.Export}}"}
	out, err := exec.Command("go", append(args, patterns...)...).Output()
	if err != nil {
		t.Fatal(err)
	}
	files := map[string]string{}
	for line := range strings.SplitSeq(string(out), "\n") {
		path, file, _ := strings.Cut(line, " ")
		files[path] = file
	}
	return func(path string) (io.ReadCloser, error) { return os.Open(files[path]) }
}
