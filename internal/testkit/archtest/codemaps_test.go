package archtest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"regexp"
	"strings"
	"testing"
)

var (
	// declarationLink matches a link such as [`Store.Append`](append.go).
	declarationLink = regexp.MustCompile("\\[`([\\w.]+)`\\]\\(([^):]+\\.go)\\)")
	// siblingFile matches the name of a Go file without a directory.
	siblingFile = regexp.MustCompile("[ (`](\\w+\\.go)\\b")
	// goName matches the words of a comment that can only be Go names: Type.member or lowerCamelCase.
	goName = regexp.MustCompile(`[ (]([A-Za-z]+\.[A-Za-z]+|[a-z]+[A-Z]\w*)\b`)
)

// declaredNames returns the top-level names of some Go files, and their types' methods and fields
// as Type.member. Each name is listed with and without its package.
func declaredNames(t *testing.T, files ...string) map[string]bool {
	t.Helper()
	names := map[string]bool{}
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, fileText(t, name), parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		add := func(declared string) {
			names[declared] = true
			names[file.Name.Name+"."+declared] = true
		}
		ast.Inspect(file, func(node ast.Node) bool {
			switch n := node.(type) {
			case *ast.FuncDecl:
				add(receiverPrefix(n) + n.Name.Name)
				return false
			case *ast.ValueSpec:
				for _, ident := range n.Names {
					add(ident.Name)
				}
				return false
			case *ast.TypeSpec:
				add(n.Name.Name)
				for _, member := range memberNames(n) {
					add(n.Name.Name + "." + member)
				}
				return false
			}
			return true
		})
	}
	return names
}

// receiverPrefix returns "Type." for a method, and "" for a function.
func receiverPrefix(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return ""
	}
	for node := range ast.Preorder(f.Recv.List[0].Type) {
		if ident, ok := node.(*ast.Ident); ok {
			return ident.Name + "."
		}
	}
	return ""
}

// memberNames returns a struct's fields or an interface's methods.
func memberNames(spec *ast.TypeSpec) (names []string) {
	var members []*ast.Field
	switch typ := spec.Type.(type) {
	case *ast.StructType:
		members = typ.Fields.List
	case *ast.InterfaceType:
		members = typ.Methods.List
	}
	for _, member := range members {
		for _, ident := range member.Names {
			names = append(names, ident.Name)
		}
	}
	return names
}

// The path of an event, the glossary and the map of the PostgreSQL store link each name to its file.
func TestLinkedNamesAreDeclaredInTheirFiles(t *testing.T) {
	for _, page := range filesEndingIn(t, ".md") {
		links := declarationLink.FindAllStringSubmatch(prose(t, page), -1)
		if page == architecturePage && len(links) == 0 {
			t.Errorf("%s links to no declaration, but the path of an event should", page)
		}
		for _, link := range links {
			name, file := link[1], path.Join(path.Dir(page), link[2])
			if strings.HasSuffix(name, ".go") || !resolves(t, file) { // TestDocumentationLinksResolve reports a missing file
				continue
			}
			if !declaredNames(t, file)[name] {
				t.Errorf("%s names %s, which %s does not declare", page, name, file)
			}
		}
	}
}

const dispatcherMap = "engine/internal/dispatch/doc.go"

func TestFilesInPackageMapsExist(t *testing.T) {
	for _, page := range []string{dispatcherMap, "store/postgres/README.md"} {
		for _, match := range siblingFile.FindAllStringSubmatch(fileText(t, page), -1) {
			if !resolves(t, path.Join(path.Dir(page), match[1])) {
				t.Errorf("%s names %s, which is not in its directory", page, match[1])
			}
		}
	}
}

func TestNamesInTheDispatcherMapExist(t *testing.T) {
	files, err := fs.Glob(repository, path.Dir(dispatcherMap)+"/*.go")
	if err != nil {
		t.Fatal(err)
	}
	declared := declaredNames(t, append(files, "outcome.go", "internal/core/storage/queue.go", "internal/core/storage/claim.go", "engine/internal/progress/watcher.go",
		"engine/internal/dispatch/schedule/lane.go", "engine/internal/dispatch/request/sender.go")...)
	for _, match := range goName.FindAllStringSubmatch(fileText(t, dispatcherMap), -1) {
		if name := match[1]; !strings.HasSuffix(name, ".go") && !declared[name] {
			t.Errorf("%s names %s, which neither the dispatcher nor the files that this test lists declare", dispatcherMap, name)
		}
	}
}
