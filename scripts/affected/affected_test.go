package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

func write(t *testing.T, root, name, content string) {
	t.Helper()
	path := filepath.Join(root, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func git(t *testing.T, root string, args ...string) {
	t.Helper()
	settings := []string{"-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"}
	if _, err := output(t.Context(), root, testkit.Program(t, "git"), append(settings, args...)...); err != nil {
		t.Fatal(err)
	}
}

// repository commits a module in which top imports middle, middle imports base,
// and only the tests of tested import middle.
func repository(t *testing.T) string {
	t.Helper()
	root := t.TempDir()
	for name, content := range map[string]string{
		"go.mod":                "module m\ngo 1.26\n",
		"root.go":               "package m",
		"manual/guide.md":       "",
		"base/base.go":          "package base",
		"middle/middle.go":      `package middle; import _ "m/base"`,
		"top/top.go":            `package top; import _ "m/middle"`,
		"tested/tested_test.go": `package tested_test; import _ "m/middle"`,
		"other/other_test.go":   `package other; import _ "m"; const page = "manual/guide.md"`,
	} {
		write(t, root, name, content)
	}
	git(t, root, "init")
	git(t, root, "add", ".")
	git(t, root, "commit", "-m", "start")
	return root
}

func expect(t *testing.T, root, want string) {
	t.Helper()
	dirs, err := run(t.Context(), root, "HEAD")
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(dirs, " "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAChangeSelectsItsPackageAndTheImporters(t *testing.T) {
	for _, c := range []struct{ file, content, want string }{
		{"base/base.go", "package base // changed", "./base ./middle ./tested ./top"},
		{"base/new file.go", "package base", "./base ./middle ./tested ./top"},
		{"base/migrations/1.sql", "", "./base ./middle ./tested ./top"},
		{"base/base_test.go", "package base", "./base"},
		{"base/testdata/case.json", "", "./base"},
		{"top/top.go", "package top", "./top"},
		{"root.go", "package m // changed", "./. ./other"},
		{"manual/guide.md", "changed", "./other"},
		{"Makefile", "", ""},
		{"go.sum", "", "./. ./base ./middle ./other ./tested ./top"},
	} {
		t.Run(c.file, func(t *testing.T) {
			root := repository(t)
			write(t, root, c.file, c.content)
			expect(t, root, c.want)
		})
	}
}

func TestADeletedPackageSelectsItsImporters(t *testing.T) {
	root := repository(t)
	expect(t, root, "")
	git(t, root, "rm", "-r", "base")
	expect(t, root, "./middle ./tested ./top")
}

func TestAnUnknownCommitIsAnError(t *testing.T) {
	_, err := run(t.Context(), repository(t), "missing")
	if err == nil {
		t.Fatal("no error")
	}
	if !strings.Contains(err.Error(), "missing") {
		t.Errorf("the error does not name the commit: %v", err)
	}
}
