//go:build linux

package installtest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const modulePath = "github.com/surehook/surehook"

// useGitMirror makes the go command fetch the module from a bare clone of HEAD, into
// an empty module cache. Dependencies come from the user's cache where possible.
func useGitMirror(t *testing.T) {
	mirror := t.TempDir()
	onHost(t, "git", "clone", "--quiet", "--bare", "../..", mirror)
	for name, value := range map[string]string{
		"GIT_CONFIG_COUNT":   "1",
		"GIT_CONFIG_KEY_0":   "url.file://" + mirror + ".insteadOf",
		"GIT_CONFIG_VALUE_0": "https://" + modulePath,
		"GOPRIVATE":          modulePath,
		"GOPROXY":            "file://" + onHost(t, "go", "env", "GOMODCACHE") + "/cache/download," + onHost(t, "go", "env", "GOPROXY"),
		"GOMODCACHE":         t.TempDir(),
		"GOBIN":              t.TempDir(),
		"GOFLAGS":            "-modcacherw -trimpath",
		"CGO_ENABLED":        "0",
	} {
		t.Setenv(name, value)
	}
}

func TestModuleWorksOutsideTheCheckout(t *testing.T) {
	installTier(t)
	program, err := os.ReadFile("../../examples/library/main.go")
	must(t, err)
	useGitMirror(t)
	t.Chdir(t.TempDir())

	onHost(t, "go", "install", modulePath+"/cmd/surehook@latest")
	if out := onHost(t, filepath.Join(os.Getenv("GOBIN"), "surehook"), "demo"); !strings.Contains(out, " 0 lost") {
		t.Errorf("the demo printed:\n%s", out)
	}

	must(t, os.WriteFile("main.go", program, 0o600))
	onHost(t, "go", "mod", "init", "example.com/shop")
	onHost(t, "go", "get", modulePath+"@latest")
	onHost(t, "go", "mod", "tidy")
	if out := onHost(t, "go", "run", "."); !strings.Contains(out, "verified {") || !strings.Contains(out, `"data":{"order":"A-17"}`) {
		t.Errorf("the library example printed:\n%s", out)
	}
}
