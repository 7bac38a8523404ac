package main

import (
	"bytes"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// repositoryTests is the package that checks every file: imports and links.
const repositoryTests = "internal/testkit/archtest"

// A pkg is a package as go list describes it.
type pkg struct {
	ImportPath, Dir, Root     string
	GoFiles                   []string
	Imports, Deps             []string
	TestImports, XTestImports []string
	TestGoFiles, XTestGoFiles []string
	DepsErrors                []struct{} // set if, for example, an imported package was deleted

	path string // Dir, relative to the module's root
}

// affected returns the packages to check after a change to files, as arguments for go.
func affected(packages []pkg, files []string) []string {
	if len(files) == 0 {
		return nil
	}
	everything := slices.Contains(files, "go.mod") || slices.Contains(files, "go.sum")
	edited := map[string]bool{} // by import path: the package's own files changed
	code := map[string]bool{}   // by import path: the change is visible to importers
	var documents []string
	for _, file := range files {
		if path.Ext(file) == ".md" {
			documents = append(documents, path.Base(file))
		}
		owner, ok := ownerOf(packages, file)
		if !ok {
			continue
		}
		edited[owner.ImportPath] = true
		if !onlyForTests(file) {
			code[owner.ImportPath] = true
		}
	}

	rebuilt := map[string]bool{}
	for _, p := range packages {
		rebuilt[p.ImportPath] = code[p.ImportPath] || anyOf(p.Deps, code) || len(p.DepsErrors) > 0
	}
	var dirs []string
	for _, p := range packages {
		switch {
		case everything, p.path == repositoryTests:
		case edited[p.ImportPath], rebuilt[p.ImportPath]:
		case anyOf(p.TestImports, rebuilt), anyOf(p.XTestImports, rebuilt):
		case p.testsMention(documents):
		default:
			continue
		}
		dirs = append(dirs, "./"+p.path)
	}
	return dirs
}

// ownerOf returns the nearest package above a file, which may embed it or read it in tests.
// The root package owns only its Go files, since the rest of the repository is below it too.
func ownerOf(packages []pkg, file string) (pkg, bool) {
	for dir := path.Dir(file); ; dir = path.Dir(dir) {
		i := slices.IndexFunc(packages, func(p pkg) bool { return p.path == dir })
		if dir != "." {
			if i >= 0 {
				return packages[i], true
			}
			continue
		}
		if i < 0 {
			return pkg{}, false
		}
		isGoFile := path.Dir(file) == "." && path.Ext(file) == ".go"
		return packages[i], isGoFile || strings.HasPrefix(file, "testdata/")
	}
}

func onlyForTests(file string) bool {
	return strings.HasSuffix(file, "_test.go") || isTestData(file)
}

func isTestData(file string) bool {
	return slices.Contains(strings.Split(file, "/"), "testdata")
}

func anyOf(keys []string, set map[string]bool) bool {
	return slices.ContainsFunc(keys, func(key string) bool { return set[key] })
}

// testsMention finds the tests that compare a page of the manual with the code.
func (p pkg) testsMention(documents []string) bool {
	if len(documents) == 0 {
		return false
	}
	for _, name := range slices.Concat(p.TestGoFiles, p.XTestGoFiles) {
		source, err := os.ReadFile(filepath.Join(p.Dir, name))
		if err != nil {
			return true // go test reports the error
		}
		if slices.ContainsFunc(documents, func(d string) bool { return bytes.Contains(source, []byte(d)) }) {
			return true
		}
	}
	return false
}
