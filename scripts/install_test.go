//go:build unix

package scripts

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// programs maps a program's name to its shell code. Empty code means that the
// program is missing.
type programs map[string]string

// server returns the code of a postgres program.
func server(major int) string {
	return fmt.Sprintf("echo 'postgres (PostgreSQL) %d.2 (Homebrew)'", major)
}

// machine is a checkout with only stubs on the PATH, so that the script can neither see nor
// change this machine. Its packages put PostgreSQL in opt/*/bin.
type machine struct {
	dir string
	env []string
}

// systemPath matches the start of a path that the script uses without searching the PATH.
var systemPath = regexp.MustCompile(`([ '])/(usr|etc|Applications)/`)

// newMachine returns a machine where the user is root, only Node.js is missing, and apt-get
// fails to update its lists but can install.
func newMachine(t *testing.T, changes programs) machine {
	t.Helper()
	stubs := programs{
		"id":       "echo 0",
		"dirname":  `echo "$PATH"`,
		"readlink": `PATH=$REAL_PATH readlink "$@"`,
		"env":      `shift 2; "$@"`,
		"tee":      `while read -r line; do :; done`,
		"apt-get":  `echo "${VIA}apt-get $*"; [ "$1" = install ] && PATH=$REAL_PATH cp bin/git bin/node`,
		"postgres": server(pgserver.MinVersion),
	}
	for _, name := range strings.Fields("initdb chromium git pgbouncer curl jq openssl npm python3 cc promtool traefik gh nginx apache2 rabbitmq-server redis-server mariadbd my_print_defaults squid java mvn zip install rm true") {
		stubs[name] = ":"
	}
	maps.Copy(stubs, changes)
	dir := t.TempDir()
	m := machine{dir: dir, env: []string{"PATH=" + filepath.Join(dir, "bin"), "REAL_PATH=" + os.Getenv("PATH")}}
	m.add(t, "bin", stubs)
	writeFile(t, filepath.Join(dir, "internal/testkit/pgserver/places.txt"), "# comment\n"+dir+"/opt/*/bin # comment\n")
	script, err := os.ReadFile("install-test-deps.sh")
	if err != nil {
		t.Fatal(err)
	}
	// With relative paths, a program in the real /usr/sbin cannot replace a missing stub.
	writeFile(t, filepath.Join(dir, "install-test-deps.sh"), systemPath.ReplaceAllString(string(script), "$1./$2/"))
	return m
}

func (m machine) add(t *testing.T, dir string, stubs programs) {
	t.Helper()
	for name, code := range stubs {
		if code != "" {
			writeFile(t, filepath.Join(m.dir, dir, name), "#!/bin/sh\n"+code+"\n")
		}
	}
}

func (m machine) install(t *testing.T, args ...string) (string, error) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), "/bin/sh", append([]string{"install-test-deps.sh"}, args...)...)
	cmd.Dir = m.dir
	cmd.Env = m.env
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func install(t *testing.T, changes programs, args ...string) (string, error) {
	t.Helper()
	return newMachine(t, changes).install(t, args...)
}

func writeFile(t *testing.T, path, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o700); err != nil {
		t.Fatal(err)
	}
}

func symlink(t *testing.T, target, link string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(link), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(target, link); err != nil {
		t.Fatal(err)
	}
}

func TestDoesNothingWhenNothingIsMissing(t *testing.T) {
	if out, err := install(t, programs{"node": ":"}, "test-all"); err != nil || out != "" {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestFindsServersOutsideThePath(t *testing.T) {
	for _, name := range []string{"nginx", "pgbouncer", "apache2", "squid"} {
		m := newMachine(t, programs{"node": ":", name: ""})
		if out, err := m.install(t, "--check", "test-all"); err == nil || !strings.Contains(out, "packages: "+name) {
			t.Errorf("without %s: %v\n%s", name, err, out)
		}
		m.add(t, "usr/sbin", programs{name: ":"})
		if out, err := m.install(t, "--check", "test-all"); err != nil {
			t.Errorf("with %s in /usr/sbin: %v\n%s", name, err, out)
		}
	}
}

func TestInstallsOnlyWhatIsMissing(t *testing.T) {
	for command, changes := range map[string]programs{
		"apt-get":      nil,
		"sudo apt-get": {"id": "echo 1000", "sudo": `VIA="sudo " "$@"`},
	} {
		out, err := install(t, changes, "test-all")
		if err != nil || !strings.Contains(out, "\n"+command+" install ") || !strings.HasSuffix(out, "=600 nodejs\n") {
			t.Errorf("%s: %v\n%s", command, err, out)
		}
	}
}

func TestLintNeedsNoServers(t *testing.T) {
	out, err := install(t, programs{"postgres": "", "nginx": ""}, "--check", "lint-new")
	if err == nil || !strings.Contains(out, "Missing Debian packages: nodejs\n") {
		t.Errorf("want only nodejs to be missing, got %v\n%s", err, out)
	}
}

func TestNamesWhatItCannotInstall(t *testing.T) {
	for _, c := range []struct {
		changes              programs
		arg, reason, missing string
	}{
		{programs{"id": "echo 1000"}, "test-all", "needs root or sudo", "nodejs"},
		{programs{"id": "echo 1000", "sudo": "exit 1"}, "test-all", "needs root or sudo", "nodejs"},
		{programs{"apt-get": "", "python3": "exit 1"}, "test-all", "apt-get is not available", "nodejs python3 python3-venv"},
		{programs{"apt-get": "exit 100"}, "test-all", "apt-get install failed", "nodejs"},
		{programs{"cc": ""}, "test-all", "still missing", "gcc libc6-dev"},
		{nil, "--check test-all", "programs are missing", "nodejs"},
		{programs{"mariadbd": "", "my_print_defaults": ""}, "--check test-all", "programs are missing", "mariadb-server-core mariadb-client-core nodejs"},
		{programs{"traefik": "", "gh": ""}, "test-all", "micromamba is not available", "traefik gh"},
		{programs{"catatonit": ":", "ip": ":", "iptables": ":", "mmdebstrap": ":"}, "test-install", "micromamba is not available",
			"podman kubernetes-helm docker-compose kubernetes-server etcd postgresql=16 postgresql=17 postgresql=18 mysql-server"},
	} {
		out, err := install(t, c.changes, strings.Fields(c.arg)...)
		if err == nil || !strings.Contains(out, c.reason) || !strings.Contains(out, "packages: "+c.missing+"\n") {
			t.Errorf("want a failure with %q and %q, got %v\n%s", c.reason, c.missing, err, out)
		}
	}
}

func TestFailureNamesTheSmallerSuites(t *testing.T) {
	for suite, hint := range map[string]string{"test": pgserver.Env, "test-all": "'make test'"} {
		out, err := install(t, programs{"postgres": "", "apt-get": ""}, suite)
		if err == nil {
			t.Errorf("%s passed without PostgreSQL", suite)
		}
		for _, want := range []string{"packages: postgresql", "'go test ./...'", hint} {
			if !strings.Contains(out, want) {
				t.Errorf("%s: no %q in\n%s", suite, want, out)
			}
		}
	}
}

func TestDefaultSuiteNeedsOnlyPostgres(t *testing.T) {
	recent := programs{"initdb": ":", "postgres": server(18)}
	for name, prepare := range map[string]func(*machine){
		"on the PATH":          func(m *machine) { m.add(t, "bin", recent) },
		"in a package's place": func(m *machine) { m.add(t, "opt/18/bin", recent) },
		"behind a versioned link": func(m *machine) {
			m.add(t, "keg", recent)
			symlink(t, "../keg/initdb", filepath.Join(m.dir, "bin/initdb-18"))
		},
		"running": func(m *machine) { m.env = append(m.env, pgserver.Env+"=postgres://127.0.0.1/postgres") },
	} {
		m := newMachine(t, programs{"id": "echo 1000", "git": "", "chromium": "", "postgres": server(14)})
		prepare(&m)
		if out, err := m.install(t); err != nil || out != "" {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}

func TestFullSuiteNeedsItsOwnPostgres(t *testing.T) {
	m := newMachine(t, programs{"node": ":", "postgres": ""})
	m.env = append(m.env, pgserver.Env+"=postgres://127.0.0.1/postgres")
	if out, err := m.install(t, "--check", "test-all"); err == nil || !strings.Contains(out, "packages: postgresql\n") {
		t.Errorf("%v\n%s", err, out)
	}
}

func TestInstallsPostgres(t *testing.T) {
	const installer = `echo "$*"; [ "$1" = install ] && PATH=$REAL_PATH mv download opt`
	for _, c := range []struct {
		changes programs
		want    string
	}{
		{programs{"postgres": "", "apt-get": installer, "brew": "exit 1"}, "=600 postgresql\n"},
		{programs{"postgres": "", "apt-get": "", "brew": installer, "id": "echo 1000"}, "\ninstall postgresql@18\n"},
		{programs{"postgres": server(14), "apt-get": "", "brew": installer}, "\ninstall postgresql@18\n"},
	} {
		m := newMachine(t, c.changes)
		m.add(t, "download/18/bin", programs{"initdb": ":", "postgres": server(18)})
		if out, err := m.install(t); err != nil || !strings.HasSuffix(out, c.want) {
			t.Errorf("want %q, got %v\n%s", c.want, err, out)
		}
	}
}

func TestOldPostgresIsNamedAndLeftAlone(t *testing.T) {
	old := pgserver.MinVersion - 1
	out, err := install(t, programs{"postgres": server(old)})
	if err == nil || !strings.Contains(out, fmt.Sprintf("bin has version %d.", old)) {
		t.Errorf("%v\n%s", err, out)
	}
	if strings.Contains(out, "apt-get") {
		t.Errorf("apt-get ran:\n%s", out)
	}
}
