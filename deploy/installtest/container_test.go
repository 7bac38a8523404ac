//go:build linux

package installtest

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

// patience is how long a test waits for a start or a delivery.
const patience = 3 * time.Minute

type container struct {
	*host
	name string
}

func (h *host) container(name string) container { return container{h, name} }

func (c container) inspect(path string) string {
	c.t.Helper()
	return parse(c.t, c.podman("container", "inspect", c.name))[0].text("0/" + path)
}

func (c container) network() network {
	return network(c.path("/proc/" + c.inspect("State/Pid") + "/ns/net"))
}

func (c container) logs() string {
	return c.shell("podman logs " + c.name + " 2>&1")
}

// awaitHealthy runs the container's health check until it passes. Podman schedules
// the checks itself only on a machine with systemd.
func (c container) awaitHealthy() {
	c.t.Helper()
	testkit.WaitFor(c.t, patience, c.name+" is healthy", func() bool {
		return c.command("podman", "healthcheck", "run", c.name).Run() == nil
	})
	if status := c.inspect("State/Health/Status"); status != "healthy" {
		c.t.Fatalf("%s is %s after its health check passed", c.name, status)
	}
}

// wantCleanExit fails if the runtime had to kill the stopped container.
func (c container) wantCleanExit() {
	c.t.Helper()
	if code := c.inspect("State/ExitCode"); code != "0" {
		c.t.Errorf("%s exited with status %s, want 0", c.name, code)
	}
}

// wantConfined checks the user, privileges and root file system that the kernel reports.
func (c container) wantConfined() {
	c.t.Helper()
	process := c.path("/proc/" + c.inspect("State/Pid"))
	wantStatus(c.t, readFile(c.t, process+"/status"), "Uid: 65532 65532", "Gid: 65532 65532", "CapBnd: 0000000000000000", "Seccomp: 2")
	wantError(c.t, os.WriteFile(process+"/root/usr/bin/other", nil, 0o600), "read-only file system")
}

// wantNoNewPrivileges checks that a setuid program would gain nothing.
func (c container) wantNoNewPrivileges() {
	c.t.Helper()
	wantStatus(c.t, readFile(c.t, c.path("/proc/"+c.inspect("State/Pid")+"/status")), "NoNewPrivs: 1")
}

// wantStatus looks for fields in a process's status file.
func wantStatus(t *testing.T, status string, fields ...string) {
	t.Helper()
	status = strings.Join(strings.Fields(status), " ")
	for _, field := range fields {
		if !strings.Contains(status, field) {
			t.Errorf("want %q in the process's status: %s", field, status)
		}
	}
}
