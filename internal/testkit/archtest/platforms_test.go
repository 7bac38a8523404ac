package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"testing"

	loader "golang.org/x/tools/go/packages"

	"github.com/surehook/surehook/internal/testkit"
)

// make vet-platforms compiles every dependency for each platform, which takes minutes.
// A type check finds the same compile errors in this module, including its tests.
func TestModuleTypeChecksOnOtherPlatforms(t *testing.T) {
	testkit.Slow(t)
	testkit.DependOnSources(t)
	root := testkit.Root(t)
	for _, platform := range []struct{ os, arch string }{{"darwin", "arm64"}, {"windows", "amd64"}} {
		t.Run(platform.os, func(t *testing.T) {
			loaded, err := loader.Load(&loader.Config{
				Context:   t.Context(),
				Dir:       root,
				Env:       append(os.Environ(), "GOOS="+platform.os, "GOARCH="+platform.arch, "CGO_ENABLED=0"),
				Mode:      loader.NeedName | loader.NeedImports | loader.NeedDeps | loader.NeedSyntax | loader.NeedTypes,
				Tests:     true,
				ParseFile: parseBodiesIn(root),
			}, "./...")
			if err != nil {
				t.Fatal(err)
			}
			if len(loaded) == 0 {
				t.Fatal("no package was loaded")
			}
			for _, p := range loaded {
				if strings.HasSuffix(p.ID, ".test") { // a generated main package
					continue
				}
				for _, err := range p.Errors {
					t.Error(err)
				}
			}
		})
	}
}

// parseBodiesIn returns a parser that drops the function bodies of files outside root.
func parseBodiesIn(root string) func(*token.FileSet, string, []byte) (*ast.File, error) {
	return func(fset *token.FileSet, path string, source []byte) (*ast.File, error) {
		file, err := parser.ParseFile(fset, path, source, parser.SkipObjectResolution)
		if strings.HasPrefix(path, root+string(filepath.Separator)) {
			return file, err
		}
		for _, declaration := range file.Decls {
			if function, ok := declaration.(*ast.FuncDecl); ok {
				function.Body = nil
			}
		}
		return file, err
	}
}
