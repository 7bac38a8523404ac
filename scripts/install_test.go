//go:build unix

package scripts

import (
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// programs maps a program's name to its shell code. Empty code means that the
// program is missing.
type programs map[string]string

// install runs the script with only stubs on the PATH, so that it cannot change
// this machine. By default it runs as root, only Node.js is missing, and apt-get
// fails to update its lists but can install.
func install(t *testing.T, changes programs, args ...string) (string, error) {
	t.Helper()
	stubs := programs{
		"id":      "echo 0",
		"dirname": `echo "$PATH"`,
		"env":     `shift; "$@"`,
		"tee":     `while read -r line; do :; done`,
		"apt-get": `echo "${VIA}apt-get $*"; [ "$1" = install ] && PATH=$REAL_PATH cp git node`,
	}
	for _, name := range strings.Fields("initdb chromium git pgbouncer curl openssl npm python3 cc promtool traefik gh nginx apache2 rabbitmq-server redis-server java mvn systemd-analyze zip install rm true") {
		stubs[name] = ":"
	}
	maps.Copy(stubs, changes)
	dir := t.TempDir()
	for name, code := range stubs {
		if code == "" {
			continue
		}
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+code+"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	script, err := filepath.Abs("install-test-deps.sh")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "/bin/sh", append([]string{script}, args...)...)
	cmd.Dir, cmd.Env = dir, []string{"PATH=" + dir, "REAL_PATH=" + os.Getenv("PATH")}
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestDoesNothingWhenNothingIsMissing(t *testing.T) {
	if out, err := install(t, programs{"node": ":"}); err != nil || out != "" {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestInstallsOnlyWhatIsMissing(t *testing.T) {
	for command, changes := range map[string]programs{
		"apt-get":      nil,
		"sudo apt-get": {"id": "echo 1000", "sudo": `VIA="sudo " "$@"`},
	} {
		out, err := install(t, changes)
		if err != nil || !strings.Contains(out, "\n"+command+" install ") || !strings.HasSuffix(out, "=600 nodejs\n") {
			t.Errorf("%s: %v\n%s", command, err, out)
		}
	}
}

func TestNamesWhatItCannotInstall(t *testing.T) {
	for _, c := range []struct {
		changes              programs
		arg, reason, missing string
	}{
		{programs{"id": "echo 1000"}, "test", "needs root or sudo", "nodejs"},
		{programs{"id": "echo 1000", "sudo": "exit 1"}, "test", "needs root or sudo", "nodejs"},
		{programs{"apt-get": "", "python3": "exit 1"}, "test", "apt-get is not available", "nodejs python3 python3-venv"},
		{programs{"apt-get": "exit 100"}, "test", "apt-get install failed", "nodejs"},
		{programs{"cc": ""}, "test", "still missing", "gcc libc6-dev"},
		{nil, "--check", "programs are missing", "nodejs"},
		{programs{"traefik": "", "gh": ""}, "test", "micromamba is not available", "traefik gh"},
		{nil, "test-install", "micromamba is not available", "kubernetes-helm docker-compose"},
	} {
		out, err := install(t, c.changes, c.arg)
		if err == nil || !strings.Contains(out, c.reason) || !strings.Contains(out, "packages: "+c.missing+"\n") {
			t.Errorf("want a failure with %q and %q, got %v\n%s", c.reason, c.missing, err, out)
		}
	}
}
