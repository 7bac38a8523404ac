package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const yamlLibrary = "go.yaml.in/yaml/v4"

// Other packages may use the library's nodes and its encoder, but its loader does not bound memory or aliases.
func TestOnlyYAMLFileDecodesYAML(t *testing.T) {
	root, paths := files(t)
	reader := filepath.Join(root, "internal", "core", "text", "yamlfile")
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") || filepath.Dir(path) == reader {
			continue
		}
		f, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		if use := yamlDecoding(f); use != "" {
			t.Errorf("%s uses %s; read YAML with internal/core/text/yamlfile", path, use)
		}
	}
}

// yamlDecoding returns a use of the decoder, or an import that could hide such a use.
func yamlDecoding(f *ast.File) (use string) {
	for _, spec := range f.Imports {
		path, _ := strconv.Unquote(spec.Path.Value)
		if !strings.Contains(path, "yaml") || strings.HasSuffix(path, "/yamlfile") {
			continue
		}
		if path != yamlLibrary || spec.Name != nil {
			return "the import " + path
		}
	}
	for n := range ast.Preorder(f) {
		selector, ok := n.(*ast.SelectorExpr)
		if !ok {
			continue
		}
		from, ok := selector.X.(*ast.Ident)
		if ok && from.Name == "yaml" && slices.Contains([]string{"Load", "NewLoader", "NewDecoder", "Unmarshal"}, selector.Sel.Name) {
			return "yaml." + selector.Sel.Name
		}
	}
	return ""
}
