//go:build unix

package scripts

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestOnlyNewServicesAreDisabled(t *testing.T) {
	root := t.TempDir()
	writeFile(t, filepath.Join(root, "run/other"), "")
	hook := func(step string) error {
		return exec.CommandContext(t.Context(), "./disable-new-services.sh", step, root).Run()
	}
	links := []struct {
		path, target string
		added, kept  bool
	}{
		{path: "systemd/system/multi-user.target.wants/ssh.service", target: "/lib/systemd/system/ssh.service", kept: true},
		{path: "rc2.d/S01cron", target: "../init.d/cron", kept: true},
		// An upgrade adds links to services that were enabled.
		{path: "systemd/system/sshd.service", target: "/usr/lib/systemd/system/ssh.service", added: true, kept: true},
		{path: "rc3.d/S02cron", target: "../init.d/cron", added: true, kept: true},
		{path: "systemd/system/masked.service", target: "/dev/null", added: true, kept: true},
		{path: "systemd/system/sockets.target.wants/epmd.socket", target: "/lib/systemd/system/epmd.socket", added: true},
		{path: "systemd/system/redis.service", target: "/lib/systemd/system/redis-server.service", added: true},
		{path: "systemd/user/sockets.target.wants/agent.socket", target: "/usr/lib/systemd/user/agent.socket", added: true},
		{path: "rcS.d/S01x11-common", target: "../init.d/x11-common", added: true},
	}
	for _, step := range []string{"before", "after"} {
		for _, link := range links {
			if link.added == (step == "after") {
				symlink(t, link.target, filepath.Join(root, "etc", link.path))
			}
		}
		if err := hook(step); err != nil {
			t.Fatal(step, err)
		}
	}
	if hook("after") == nil {
		t.Error("the script ran without a list of the services to keep")
	}
	for _, link := range links {
		_, err := os.Lstat(filepath.Join(root, "etc", link.path))
		if kept := err == nil; kept != link.kept {
			t.Errorf("%s: kept is %t, want %t", link.path, kept, link.kept)
		}
	}
	if _, err := os.Lstat(filepath.Join(root, "etc/rcS.d/K01x11-common")); err != nil {
		t.Errorf("the init script is not marked as disabled: %v", err)
	}
}
