package archtest

import (
	"go/ast"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// receiverType returns the name of a method's type, without a star or type parameters.
func receiverType(fn *ast.FuncDecl) string {
	name, _, _ := strings.Cut(types.ExprString(fn.Recv.List[0].Type), "[")
	return strings.TrimPrefix(name, "*")
}

// files lists the module's .go files, those that no build would take included.
func files(t *testing.T) (root string, paths []string) {
	t.Helper()
	for _, p := range packages(t) {
		if p.name() == "" {
			root = p.Dir
		}
	}
	if root == "" {
		t.Fatal("the module has no root package")
	}
	err := filepath.WalkDir(root, func(path string, d os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && path != root && slices.ContainsFunc([]string{".", "_", "node_modules", "vendor"}, func(p string) bool { return strings.HasPrefix(d.Name(), p) }) {
			return filepath.SkipDir
		}
		if strings.HasSuffix(path, ".go") && !d.IsDir() {
			paths = append(paths, path)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return root, paths
}
