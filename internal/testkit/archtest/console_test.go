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

// The console calls the service's Go methods, which the compiler checks. The floors keep
// it from importing the REST API; this keeps it from reaching the API through a handler.
func TestConsoleDoesNotCallTheRESTAPI(t *testing.T) {
	all := packages(t)
	at := slices.IndexFunc(all, func(p pkg) bool { return p.name() == "internal/server/console" })
	if at < 0 {
		t.Fatal("the console package was not found")
	}
	fset := token.NewFileSet()
	for _, name := range all[at].GoFiles {
		file, err := parser.ParseFile(fset, filepath.Join(all[at].Dir, name), nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(node ast.Node) bool {
			if why := callsRESTAPI(node); why != "" {
				t.Errorf("%s %s: call a use case of internal/service", fset.Position(node.Pos()), why)
			}
			function, ok := node.(*ast.FuncDecl)
			return !ok || function.Name.Name != "pullCommand" // it shows a curl command
		})
	}
}

func callsRESTAPI(node ast.Node) string {
	switch n := node.(type) {
	case *ast.BasicLit:
		if strings.Contains(n.Value, "/v1/") {
			return "names an API path"
		}
		if strings.Contains(n.Value, "net/http/httptest") {
			return "imports httptest"
		}
	case *ast.SelectorExpr:
		if strings.HasPrefix(n.Sel.Name, "NewRequest") && n.Sel.Name != "NewRequestID" {
			return "builds an HTTP request"
		}
	}
	return ""
}
