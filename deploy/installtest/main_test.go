//go:build linux

package installtest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v4"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

const (
	masterKey = "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
	adminKey  = "an-admin-key-for-the-installation-tests"
)

var (
	workDir string // for files that several tests use
	binary  string
)

func installTier(t *testing.T) {
	t.Helper()
	testkit.Require(t, testkit.Install, "installation checks")
}

func TestMain(m *testing.M) {
	if testkit.Selected() < testkit.Install {
		os.Exit(m.Run()) // no test needs the binary
	}
	dir, err := os.MkdirTemp("", "surehook-install-")
	if err != nil {
		panic(err)
	}
	workDir = dir
	binary = filepath.Join(dir, "surehook")
	err = testkit.Build(context.Background(), binary)
	code := 1
	if err = errors.Join(err, os.Chmod(dir, 0o755)); err != nil {
		fmt.Fprintln(os.Stderr, err)
	} else {
		code = pgserver.Main(m)
	}
	_ = os.RemoveAll(dir)
	os.Exit(code)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want an error with %q", err, text)
	}
}

func output(cmd *exec.Cmd) (string, error) {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", cmd.Args[0], err, out, &stderr)
	}
	return string(out), nil
}

// onHost runs a program on this machine.
func onHost(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}

// writeFile creates a file and its directory. Every user can read both.
func writeFile(t *testing.T, path, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, []byte(text), 0o644))
}

// document is parsed YAML, addressed by paths such as spec/ports/0/name.
type document struct{ value any }

func parse(t *testing.T, text string) (docs []document) {
	t.Helper()
	for decoder := yaml.NewDecoder(strings.NewReader(text)); ; {
		var d document
		err := decoder.Decode(&d.value)
		if errors.Is(err, io.EOF) {
			return docs
		}
		must(t, err)
		docs = append(docs, d)
	}
}

func (d document) at(path string) document {
	for key := range strings.SplitSeq(path, "/") {
		list, _ := d.value.([]any)
		if i, err := strconv.Atoi(key); err == nil && i < len(list) {
			d.value = list[i]
		} else {
			d.value = d.fields()[key]
		}
	}
	return d
}

func (d document) fields() map[string]any {
	fields, _ := d.value.(map[string]any)
	return fields
}

func (d document) text(path string) string {
	if v := d.at(path).value; v != nil {
		return fmt.Sprint(v)
	}
	return ""
}

func (d document) list(path string) (items []document) {
	list, _ := d.at(path).value.([]any)
	for _, v := range list {
		items = append(items, document{v})
	}
	return items
}
