package testkit

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/gofrs/flock"
)

// Cached returns a directory that fill has populated. Later runs, in any checkout, reuse
// it until one of the files in from changes.
func Cached(t *testing.T, name string, from []string, fill func(dir string)) string {
	t.Helper()
	dir, err := CachedDir(t.Context(), name, from, func(dir string) error {
		fill(dir)
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// CachedDir is Cached for programs that are not tests.
func CachedDir(ctx context.Context, name string, from []string, fill func(dir string) error) (string, error) {
	hash := sha256.New()
	for _, file := range from {
		b, err := os.ReadFile(filepath.Clean(file))
		if err != nil {
			return "", err
		}
		hash.Write(b)
	}
	userCache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	root := filepath.Join(userCache, "surehook-tests")
	unlock, err := lock(ctx, root, name)
	if err != nil {
		return "", err
	}
	defer unlock()
	dir := filepath.Join(root, name+"-"+hex.EncodeToString(hash.Sum(nil))[:12])
	complete := filepath.Join(dir, ".complete")
	if _, err := os.Stat(complete); err == nil {
		return dir, nil
	}
	if err := errors.Join(os.RemoveAll(dir), os.Mkdir(dir, 0o750)); err != nil {
		return "", err
	}
	if err := fill(dir); err != nil {
		return "", err
	}
	return dir, os.WriteFile(complete, nil, 0o600)
}

// lock creates dir, and takes a lock on name in it that other processes respect.
func lock(ctx context.Context, dir, name string) (unlock func(), err error) {
	if err := os.MkdirAll(dir, 0o750); err != nil {
		return nil, err
	}
	file := flock.New(filepath.Join(dir, name+".lock"))
	if _, err := file.TryLockContext(ctx, 100*time.Millisecond); err != nil {
		return nil, err
	}
	return func() { _ = file.Close() }, nil
}

// Root returns the directory of the module that the test runs in.
func Root(t testing.TB) string {
	t.Helper()
	dir, err := ModuleRoot()
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// ModuleRoot is Root for programs that are not tests.
func ModuleRoot() (string, error) {
	dir, err := os.Getwd()
	if err != nil {
		return "", err
	}
	for ; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir, nil
		}
	}
	return "", errors.New("the working directory is not inside a Go module")
}

// Venv returns the Python of a cached virtual environment that has the packages in a requirements file.
func Venv(t *testing.T, name, requirements string) string {
	t.Helper()
	python := Python(t)
	dir := Cached(t, name, []string{requirements}, func(dir string) {
		for _, command := range [][]string{
			{python, "-m", "venv", dir},
			{filepath.Join(dir, "bin/python"), "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--requirement", requirements},
		} {
			if out, err := exec.CommandContext(t.Context(), command[0], command[1:]...).CombinedOutput(); err != nil { //nolint:gosec // the test chooses the packages
				t.Fatalf("installing %s: %v\n%s", name, err, out)
			}
		}
	})
	return filepath.Join(dir, "bin/python")
}

// NodeModules returns a cached node_modules directory with the packages that a project's lock file lists.
func NodeModules(t *testing.T, name, project string) string {
	t.Helper()
	Program(t, "npm")
	files := []string{filepath.Join(project, "package.json"), filepath.Join(project, "package-lock.json")}
	dir := Cached(t, name, files, func(dir string) {
		for _, file := range files {
			content, err := os.ReadFile(file)
			if err == nil {
				err = os.WriteFile(filepath.Join(dir, filepath.Base(file)), content, 0o600)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		install := exec.CommandContext(t.Context(), "npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", "--loglevel=error")
		install.Dir = dir
		if out, err := install.CombinedOutput(); err != nil {
			t.Fatalf("installing %s: %v\n%s", name, err, out)
		}
	})
	return filepath.Join(dir, "node_modules")
}
