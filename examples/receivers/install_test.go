package receivers

import (
	"bytes"
	"errors"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

// python gives the interpreter of a virtual environment with what the examples
// and the documentation need.
func python(t *testing.T) string {
	t.Helper()
	interpreter := testkit.Python(t)
	dir := testkit.Cached(t, "python", []string{"python/requirements.txt"}, func(dir string) {
		run(t, dir, interpreter, "-m", "venv", ".")
		run(t, dir, filepath.Join(dir, "bin/python"), "-m", "pip", "install", "--quiet", "--disable-pip-version-check", "--requirement", absolute(t, "python/requirements.txt"))
	})
	return filepath.Join(dir, "bin/python")
}

// node gives a folder in which the TypeScript programs run.
func node(t *testing.T) string {
	t.Helper()
	npm := testkit.Program(t, "npm")
	files := []string{"typescript/package.json", "typescript/package-lock.json"}
	return testkit.Cached(t, "node", files, func(dir string) {
		for _, f := range files {
			copied(t, f, filepath.Join(dir, filepath.Base(f)))
		}
		run(t, dir, npm, "ci", "--no-audit", "--no-fund", "--loglevel=error")
	})
}

// goPrograms gives a folder with the Go examples, built. Their go.mod is their
// own: what this module's asks for, newer than theirs, is taken into a copy.
var goPrograms = sync.OnceValues(func() (string, error) {
	dir, err := os.MkdirTemp("", "surehook-receivers")
	if err != nil {
		return "", err
	}
	goFolder = dir
	for _, name := range []string{"go.mod", "go.sum"} {
		b, err := os.ReadFile(filepath.Join("go", name))
		if err != nil {
			return "", err
		}
		if err := os.WriteFile(filepath.Join(dir, name), b, 0o600); err != nil {
			return "", err
		}
	}
	cmd := exec.Command("go", "build", "-mod=mod", "-modfile="+filepath.Join(dir, "go.mod"), "-o", dir, "./...")
	cmd.Dir = "go"
	out, err := cmd.CombinedOutput()
	if err != nil {
		return "", errors.New(err.Error() + "\n" + string(out))
	}
	return dir, nil
})

var goFolder string // of goPrograms, once it was asked

func goProgram(t *testing.T, name string) string {
	t.Helper()
	testkit.DependOnSources(t)
	testkit.Needs(t, "the network")
	dir, err := goPrograms()
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(dir, name)
}

func TestMain(m *testing.M) {
	asSurehook()
	// Most of the time goes into waiting, for timeouts and locks, not into work.
	if err := flag.Set("test.parallel", "6"); err != nil {
		panic(err)
	}
	code := m.Run()
	_ = os.RemoveAll(goFolder) // of the system's temporary files
	os.Exit(code)
}

func absolute(t *testing.T, path string) string {
	t.Helper()
	abs, err := filepath.Abs(path)
	if err != nil {
		t.Fatal(err)
	}
	return abs
}

func copied(t *testing.T, from, to string) {
	t.Helper()
	b, err := os.ReadFile(from)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(to, b, 0o600); err != nil {
		t.Fatal(err)
	}
}

// run gives what a command prints, or fails the test.
func run(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	var stderr bytes.Buffer
	cmd := exec.CommandContext(t.Context(), name, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s %s: %v\n%s%s", name, strings.Join(args, " "), err, out, stderr.String())
	}
	return string(out)
}
