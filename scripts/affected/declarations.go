package main

import (
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"path"
	"regexp"
	"strings"
)

// A declaration is a top-level function, method, type, variable or constant.
//
// Uses are found without type information, so a method stands for all methods of its name.
// That can select more tests than necessary.
type declaration struct {
	file string
	name string   // ".Name" for a method
	code string   // without comments
	uses []string // as "name", "package.Name" or ".Name"
}

var testName = regexp.MustCompile(`^(Test|Fuzz|Example)([^a-z]|$)`)

func (d declaration) inTestFile() bool { return strings.HasSuffix(d.file, "_test.go") }

func (d declaration) isTest() bool {
	if d.name == "TestMain" {
		return false
	}
	return d.inTestFile() && testName.MatchString(d.name)
}

// qualifiedName returns the form in which other packages use the declaration.
func (d declaration) qualifiedName(importPath string) string {
	if strings.HasPrefix(d.name, ".") {
		return d.name
	}
	return path.Base(importPath) + "." + d.name
}

func parseDeclarations(file string, source []byte) ([]declaration, error) {
	parsed, err := parser.ParseFile(token.NewFileSet(), file, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	var declarations []declaration
	for _, node := range parsed.Decls {
		// With an empty file set, the output does not depend on the source's line breaks.
		var code strings.Builder
		if err := format.Node(&code, token.NewFileSet(), node); err != nil {
			return nil, err
		}
		uses := usedNames(node)
		for _, name := range declaredNames(node) {
			if name != "_" {
				declarations = append(declarations, declaration{file: file, name: name, code: code.String(), uses: uses})
			}
		}
	}
	return declarations, nil
}

func declaredNames(declaration ast.Decl) []string {
	var names []string
	ast.Inspect(declaration, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.GenDecl:
			return true
		case *ast.FuncDecl:
			names = functionNames(node)
		case *ast.TypeSpec:
			names = append(names, node.Name.Name)
		case *ast.ValueSpec:
			for _, name := range node.Names {
				names = append(names, name.Name)
			}
		}
		return false
	})
	return names
}

// functionNames also returns the type of a method that probably implements an interface,
// because a test that uses such a type does not name the method.
func functionNames(function *ast.FuncDecl) []string {
	if function.Recv == nil {
		return []string{function.Name.Name}
	}
	names := []string{"." + function.Name.Name}
	for _, receiver := range function.Recv.List {
		typeName := usedNames(receiver.Type)[0]
		if function.Name.IsExported() && !token.IsExported(typeName) {
			names = append(names, typeName)
		}
	}
	return names
}

func usedNames(root ast.Node) []string {
	var names []string
	ast.Inspect(root, func(node ast.Node) bool {
		switch node := node.(type) {
		case *ast.Ident:
			names = append(names, node.Name)
		case *ast.SelectorExpr:
			names = append(names, "."+node.Sel.Name)
			if qualifier, ok := node.X.(*ast.Ident); ok {
				names = append(names, qualifier.Name+"."+node.Sel.Name)
			}
			names = append(names, usedNames(node.X)...)
			return false
		}
		return true
	})
	return names
}
