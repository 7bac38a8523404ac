package main

import (
	"context"
	"errors"
	"go/build"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
)

var systemImport = regexp.MustCompile(`"(syscall|golang\.org/x/sys/\w+)"`)

// platforms are the systems that releases are built for.
var platforms = []string{"linux", "darwin", "windows"}

// changedPlatformFiles returns the changed files that may behave differently on macOS or
// Windows: go.mod, Go files that only some systems compile, and users of system calls.
func changedPlatformFiles(ctx context.Context, root, base string) ([]string, error) {
	files, err := changedFiles(ctx, root, base)
	if err != nil {
		return nil, err
	}
	var found []string
	for _, file := range files {
		specific, err := isPlatformFile(root, file)
		if err != nil {
			return nil, err
		}
		if specific {
			found = append(found, file)
		}
	}
	return found, nil
}

func isPlatformFile(root, file string) (bool, error) {
	if file == "go.mod" {
		return true, nil
	}
	if path.Ext(file) != ".go" {
		return false, nil
	}
	source, err := os.ReadFile(filepath.Join(root, file))
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil // archtest's type check finds a missing declaration
	}
	if err != nil {
		return false, err
	}
	if systemImport.Match(source) {
		return true, nil
	}
	for _, platform := range platforms {
		target := build.Default
		target.GOOS = platform
		compiled, err := target.MatchFile(filepath.Join(root, path.Dir(file)), path.Base(file))
		if err != nil {
			return false, err
		}
		if !compiled {
			return true, nil
		}
	}
	return false, nil
}
