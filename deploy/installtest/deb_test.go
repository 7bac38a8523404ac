//go:build linux

package installtest

import (
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
)

const (
	debBinary = "/usr/bin/surehook"
	debUnit   = "/usr/lib/systemd/system/surehook.service"
	debData   = "/var/lib/surehook"
	debEtc    = "/etc/surehook"
	debConfig = debEtc + "/surehook.yaml"
	debEnv    = debEtc + "/surehook.env"
)

func onHost(t *testing.T, name string, args ...string) string {
	t.Helper()
	out, err := exec.Command(name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// requireCleanHost ensures that the cleanup removes only what the test created.
func requireCleanHost(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Fatal("installing the .deb needs root")
	}
	for _, path := range []string{debBinary, debUnit, debData, debEtc, "/etc/systemd/system/surehook.service"} {
		if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
			t.Fatalf("refusing to run: %s exists", path)
		}
	}
	for _, query := range [][2]string{{"dpkg", "--status"}, {"getent", "passwd"}, {"getent", "group"}} {
		if exec.Command(query[0], query[1], "surehook").Run() == nil {
			t.Fatalf("refusing to run: %s %s finds surehook", query[0], query[1])
		}
	}
}

func buildDeb(t *testing.T, version string) string {
	dir := t.TempDir()
	onHost(t, "make", "-C", "../..", "dist", "DIST="+dir, "VERSION="+version, "TARGETS=linux/"+runtime.GOARCH)
	onHost(t, "env", "-C", dir, "sha256sum", "--check", "checksums.txt")
	return filepath.Join(dir, "surehook_"+version+"_linux_"+runtime.GOARCH+".deb")
}

// debService runs the installed unit's command with its user and environment, without systemd.
func debService(t *testing.T) *container {
	unit := func(key string) string { return onHost(t, "sed", "-n", "s/^"+key+"=//p", debUnit) }
	account, err := user.Lookup(unit("User"))
	must(t, err)
	uid, err := strconv.ParseUint(account.Uid, 10, 32)
	must(t, err)
	gid, err := strconv.ParseUint(account.Gid, 10, 32)
	must(t, err)
	command := strings.Fields(unit("ExecStart"))
	name, key, _ := strings.Cut(onHost(t, "cat", strings.TrimPrefix(unit("EnvironmentFile"), "-")), "=")

	c := newContainer(t)
	c.root, c.binary, c.args, c.key = "/", command[0], command[1:], key
	c.user = syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
	c.env = map[string]string{name: key, "SUREHOOK_LISTEN": ":" + c.port}
	return c
}

func TestDebKeepsEventsThroughUpgradeAndRemoval(t *testing.T) {
	installTier(t)
	requireCleanHost(t)
	first, second := buildDeb(t, "1.0.0-rc.1"), buildDeb(t, "1.0.0")
	t.Cleanup(func() {
		err := errors.Join(exec.Command("dpkg", "--purge", "surehook").Run(),
			os.RemoveAll(debData), os.RemoveAll(debEtc), exec.Command("userdel", "surehook").Run())
		_ = exec.Command("groupdel", "surehook").Run() // userdel usually removes the group
		must(t, err)
		requireCleanHost(t)
	})
	onHost(t, "dpkg", "--install", first)
	if out := onHost(t, "systemd-analyze", "verify", debUnit); strings.Contains(out, "surehook") {
		t.Errorf("systemd-analyze verify: %s", out)
	}
	onHost(t, "sed", "-i", "$a allow-networks: [127.0.0.0/8]", debConfig)
	c := debService(t)
	stop := c.start()
	id, await := c.receive()
	await(c.publish())
	if got := onHost(t, "stat", "-c", "%U %a", debEnv, debData, debData+"/master.key"); got != "root 600\nsurehook 700\nsurehook 600" {
		t.Errorf("owners and modes:\n%s", got)
	}

	c.client("webhooks", "pause", id)
	pending := c.publish()
	onHost(t, "dpkg", "--refuse-downgrade", "--install", second)
	stop()
	if got := onHost(t, debBinary, "version"); !strings.HasPrefix(got, "surehook 1.0.0 (commit ") {
		t.Errorf("version after the upgrade: %s", got)
	}
	c = debService(t)
	stop = c.start()
	c.client("webhooks", "resume", id)
	await(pending)
	stop()

	kept := []string{debEnv, debData + "/surehook.db", debData + "/master.key"}
	before := onHost(t, "sha256sum", kept...)
	for _, step := range [][]string{{"--remove", "surehook"}, {"--purge", "surehook"}, {"--install", second}} {
		onHost(t, "dpkg", step...)
		if onHost(t, "sha256sum", kept...) != before {
			t.Errorf("dpkg %s changed the data or the keys", step[0])
		}
	}
}
