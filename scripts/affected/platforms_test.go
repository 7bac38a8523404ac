package main

import (
	"slices"
	"testing"
)

func TestOnlyPlatformCodeNeedsOtherPlatforms(t *testing.T) {
	root := repository(t)
	for name, content := range map[string]string{
		"base/base.go":         "package base // changed",
		"base/call.go":         `package base; import _ "syscall"`,
		"base/file_windows.go": "package base",
		"base/sys.go":          `package base; import _ "golang.org/x/sys/unix"`,
		"base/tagged.go":       "//go:build unix\n\npackage base",
		"go.mod":               "module m\ngo 1.26.1\n",
		"manual/guide.md":      `"syscall"`,
	} {
		write(t, root, name, content)
	}
	git(t, root, "rm", "top/top.go")

	got, err := changedPlatformFiles(t.Context(), root, "HEAD")
	if err != nil {
		t.Fatal(err)
	}
	slices.Sort(got)
	want := []string{"base/call.go", "base/file_windows.go", "base/sys.go", "base/tagged.go", "go.mod"}
	if !slices.Equal(got, want) {
		t.Errorf("selected %q, want %q", got, want)
	}
}
