package main

import (
	"context"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// testSupport is the directory whose ordinary Go files are test code too.
const testSupport = "internal/testkit/"

// wholePackage stands for a change that can affect every test of a package.
const wholePackage = "TestMain"

// A suite is the test code of one package.
type suite struct {
	pkg
	declarations []declaration
	changed      map[string]bool // by name
}

// changedTests returns a line for each package that has changed tests: its import path and
// their names. A test has changed if its own code has, or test code that it uses, or its
// package's testdata. Comments and moves within a package are not changes.
func changedTests(ctx context.Context, root, base string) ([]string, error) {
	files, err := changedFiles(ctx, root, base)
	if err != nil {
		return nil, err
	}
	packages, err := listPackages(ctx, root)
	if err != nil {
		return nil, err
	}
	owned := map[string][]string{} // the changed files by import path
	for _, file := range files {
		if owner, ok := ownerOf(packages, file); ok {
			owned[owner.ImportPath] = append(owned[owner.ImportPath], file)
		}
	}
	suites := map[string]*suite{}
	for _, p := range packages {
		s, err := readSuite(p)
		if err != nil {
			return nil, err
		}
		s.markEdits(ctx, root, base, owned[p.ImportPath])
		suites[p.ImportPath] = s
	}
	markUsers(suites)

	var lines []string
	for _, p := range packages {
		if names := suites[p.ImportPath].changedTests(); len(names) > 0 {
			lines = append(lines, p.ImportPath+" "+strings.Join(names, " "))
		}
	}
	return lines, nil
}

func isTestCode(file string) bool {
	if strings.HasSuffix(file, "_test.go") {
		return true
	}
	isSupport := strings.HasPrefix(file, testSupport)
	return isSupport && path.Ext(file) == ".go"
}

func readSuite(p pkg) (*suite, error) {
	s := &suite{pkg: p, changed: map[string]bool{}}
	for _, name := range slices.Concat(p.GoFiles, p.TestGoFiles, p.XTestGoFiles) {
		file := path.Join(p.path, name)
		if !isTestCode(file) {
			continue
		}
		source, err := os.ReadFile(filepath.Join(p.Dir, name))
		if err != nil {
			return nil, err
		}
		declarations, err := parseDeclarations(file, source)
		if err != nil {
			return nil, err
		}
		s.declarations = append(s.declarations, declarations...)
	}
	return s, nil
}

// markEdits marks the declarations of the changed files that base did not have.
func (s *suite) markEdits(ctx context.Context, root, base string, files []string) {
	existed := map[string]bool{} // by code
	for _, file := range files {
		switch {
		case isTestData(file):
			s.changed[wholePackage] = true
		case isTestCode(file):
			// If the file is new or was invalid, all of its declarations count as changed.
			source, _ := output(ctx, root, "git", "show", "--end-of-options", base+":"+file)
			declarations, _ := parseDeclarations(file, source)
			for _, d := range declarations {
				existed[d.code] = true
			}
		}
	}
	for _, d := range s.declarations {
		if slices.Contains(files, d.file) && !existed[d.code] {
			s.changed[d.name] = true
		}
	}
}

// markUsers marks every declaration that uses a changed one, directly or through others.
func markUsers(suites map[string]*suite) {
	for progress := true; progress; {
		progress = false
		for _, s := range suites {
			changed := s.visibleChanges(suites)
			for _, d := range s.declarations {
				if !s.changed[d.name] && anyOf(d.uses, changed) {
					s.changed[d.name] = true
					progress = true
				}
			}
		}
	}
}

// visibleChanges returns the changed names of a suite and of the test support that it
// imports, in the forms of declaration.uses.
func (s *suite) visibleChanges(suites map[string]*suite) map[string]bool {
	changed := maps.Clone(s.changed)
	for _, importPath := range slices.Concat(s.Imports, s.TestImports, s.XTestImports) {
		imported := suites[importPath]
		if imported == nil {
			continue
		}
		for _, d := range imported.declarations {
			if imported != s && d.inTestFile() {
				continue
			}
			if imported.changed[d.name] {
				changed[d.qualifiedName(importPath)] = true
			}
		}
	}
	return changed
}

func (s *suite) changedTests() []string {
	all := s.changed[wholePackage] || s.changed["init"]
	var names []string
	for _, d := range s.declarations {
		if !d.isTest() {
			continue
		}
		if all || s.changed[d.name] {
			names = append(names, d.name)
		}
	}
	return names
}
