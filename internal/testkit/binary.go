package testkit

import (
	"context"
	"fmt"
	"io/fs"
	"os/exec"
	"path/filepath"
	"slices"
	"sync"
	"testing"
)

// Binary returns the path of the surehook command, built from the current sources. All test
// packages share the file, and go build links it again only after a change.
// The calling package's test result is never taken from the cache after a change.
func Binary(t testing.TB) string {
	t.Helper()
	DependOnSources(t)
	path, err := sharedBinary()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

var sharedBinary = sync.OnceValues(func() (string, error) { return BuildShared("surehook") })

// BuildShared builds the command with extra flags into a file that all test packages share,
// and returns its path.
func BuildShared(name string, flags ...string) (string, error) {
	ctx := context.Background()
	root, err := ModuleRoot()
	if err != nil {
		return "", err
	}
	dir := filepath.Join(root, "bin", "test")
	unlock, err := lock(ctx, dir, name)
	if err != nil {
		return "", err
	}
	defer unlock()
	path := filepath.Join(dir, name)
	return path, Build(ctx, path, flags...)
}

// DependOnSources is for a test that has another process read or compile the module's
// files. The cache of go test knows only the files that the test process itself opens.
//
// It has to run inside a test, because go test does not record what TestMain opens.
func DependOnSources(t testing.TB) {
	t.Helper()
	if err := listSources(); err != nil {
		t.Fatal(err)
	}
}

// generated are the directories of the module's root that hold no sources.
var generated = []string{".git", "artifacts", "bin", "dist"}

// listSources opens every source directory. For an opened directory, go test records the
// name, size and modification time of each entry.
var listSources = sync.OnceValue(func() error {
	root, err := ModuleRoot()
	if err != nil {
		return err
	}
	return filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return nil // another test removed its temporary files
		}
		if !entry.IsDir() {
			return nil
		}
		if filepath.Dir(path) == root && slices.Contains(generated, entry.Name()) {
			return fs.SkipDir
		}
		return nil
	})
})

// Build compiles the surehook command to path. It leaves out the debugging information,
// which takes half of the linker's time. Stack traces do not need it.
func Build(ctx context.Context, path string, flags ...string) error {
	args := slices.Concat([]string{"build", "-buildvcs=false", "-ldflags=-w", "-o", path}, flags, []string{"github.com/surehook/surehook/cmd/surehook"})
	cmd := exec.CommandContext(ctx, "go", args...) //nolint:gosec // the test chooses the output path
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("building surehook: %w\n%s", err, out)
	}
	return nil
}
