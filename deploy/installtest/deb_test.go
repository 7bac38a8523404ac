//go:build linux

package installtest

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

const (
	debData   = "/var/lib/surehook"
	debConfig = "/etc/surehook/surehook.yaml"
	debEnv    = "/etc/surehook/surehook.env"

	firstVersion  = "1.0.0-rc.1"
	secondVersion = "1.0.0"
)

// buildDeb returns a directory with the release files of a version. The tests share it.
func buildDeb(t *testing.T, version string) string {
	dir := filepath.Join(workDir, "dist-"+version)
	if _, err := os.Stat(dir); err != nil {
		onHost(t, "make", "-C", "../..", "dist", "DIST="+dir, "VERSION="+version, "TARGETS=linux/"+runtime.GOARCH)
		onHost(t, "env", "-C", dir, "sha256sum", "--check", "checksums.txt")
	}
	return dir
}

// machine is a container that runs systemd, with the package installed.
type machine struct {
	container
	receiver *receiver
	server   api
}

// installDeb follows the manual's steps on a new machine.
func installDeb(t *testing.T) *machine {
	h := newHost(t)
	m := &machine{container: h.container("machine"), receiver: h.startReceiver("test", standardSignature)}
	// Without SYS_ADMIN, systemd would start the service and silently leave out its mount namespace.
	h.podman("run", "--detach", "--name=machine", "--network=test", "--systemd=always", "--cap-add=SYS_ADMIN", "--security-opt=apparmor=unconfined",
		"--volume="+buildDeb(t, firstVersion)+":/dist:ro", "--volume="+buildDeb(t, secondVersion)+":/upgrade:ro", debianImage, "/lib/systemd/systemd")
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(m.sh("journalctl --unit=surehook --lines=60"))
		}
	})
	m.awaitBoot()
	m.sh(strings.ReplaceAll(manualLine(t, "install.md", "apt install"), "amd64", runtime.GOARCH))
	m.configure("allow-networks: [" + containerNetworks + "]")
	m.sh(manualLine(t, "install.md", "systemctl enable"))
	_, key, _ := strings.Cut(m.sh(manualLine(t, "install.md", "cat "+debEnv)), "=")
	m.server = newAPI(t, m.network(), "127.0.0.1:8080", key)
	m.server.awaitOK("/readyz")
	return m
}

func (m *machine) sh(script string) string {
	m.t.Helper()
	return m.podman("exec", m.name, "sh", "-ec", script)
}

func (m *machine) awaitBoot() {
	testkit.WaitFor(m.t, patience, "systemd has started", func() bool {
		return m.sh("systemctl is-system-running || true") == "running"
	})
}

func (m *machine) writeFile(path, text string) {
	m.podman("exec", m.name, "sh", "-ec", `mkdir -p "${0%/*}"; printf '%s\n' "$1" >>"$0"`, path, text)
}

func (m *machine) configure(setting string) { m.writeFile(debConfig, setting) }

func (m *machine) property(name string) string {
	return m.sh("systemctl show --value --property=" + name + " surehook")
}

// process returns the path under which the test can read the service's directory in /proc.
func (m *machine) process() string {
	return m.path("/proc/" + m.inspect("State/Pid") + "/root/proc/" + m.property("MainPID"))
}

func (m *machine) restart() {
	m.sh("systemctl restart surehook")
	m.server.awaitOK("/readyz")
}

func TestDebRunsInItsSandbox(t *testing.T) {
	m := installDeb(t)
	m.server.subscribe()
	m.receiver.await(m.server.publish())
	if out := m.sh("systemd-analyze verify surehook.service 2>&1"); out != "" {
		t.Errorf("systemd-analyze verify: %s", out)
	}
	if got := m.sh("stat -c '%U %a' " + debEnv + " " + debData + " " + debData + "/master.key"); got != "root 600\nsurehook 700\nsurehook 600" {
		t.Errorf("owners and modes:\n%s", got)
	}
	if strings.Contains(m.sh("journalctl --unit=surehook"), m.server.key) {
		t.Error("the journal has the admin key")
	}
	process := m.process()
	wantStatus(t, readFile(t, process+"/status"), "Uid: "+m.sh("id -u surehook"), "CapBnd: 0000000000000000", "NoNewPrivs: 1")

	// The service's mounts restrict even root.
	for _, dir := range []string{"/etc/surehook", "/usr/bin", "/var/lib", "/srv"} {
		wantError(t, os.WriteFile(process+"/root"+dir+"/other", nil, 0o600), "read-only file system")
	}
	for _, file := range []string{"/home/private", "/tmp/private"} {
		m.sh("touch " + file)
		_, err := os.Stat(process + "/root" + file)
		wantError(t, err, "no such file")
	}

	m.sh("systemctl stop surehook")
	if out := m.sh(manualLine(t, "install.md", "systemd-run")); !strings.Contains(out, "key") {
		t.Errorf("want a new admin key from the offline command, got %q", out)
	}
	_, err := output(m.command("podman", "exec", "--user=nobody", m.name, "surehook", "backup", "--data", debData, "/tmp/refused.db"))
	wantError(t, err, "run the command as the server's user")
	m.sh("surehook backup --data " + debData + " /root/surehook.db")
	m.restart() // root has left no file that the service cannot open
}

func TestDebReportsAFailedStart(t *testing.T) {
	m := installDeb(t)
	m.configure("tls-cert: /missing.crt\ntls-key: /missing.key")
	if out := m.sh("apt-get install --yes /upgrade/*.deb 2>&1"); !strings.Contains(out, "Surehook did not restart") {
		t.Errorf("want a warning from the upgrade, got:\n%s", out)
	}
	_, err := output(m.command("podman", "exec", m.name, "systemctl", "restart", "surehook"))
	wantError(t, err, "surehook.service failed")

	// The shell stands for a wrapper that keeps running beside the server.
	m.sh("sed -i /missing/d " + debConfig)
	m.writeFile("/etc/systemd/system/surehook.service.d/override.conf",
		"[Service]\nExecStart=\nExecStart=/bin/sh -c 'surehook serve --config "+debConfig+"; true'")
	m.sh("systemctl daemon-reload; timeout 120 systemctl restart surehook; surehook healthcheck")
}

func TestDebReloadsItsCertificateWithoutARestart(t *testing.T) {
	m := installDeb(t)
	const issue = `cd /etc/surehook; openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=%s -out tls.crt -keyout tls.key; chown surehook tls.key`
	serves := func(name string) func() bool {
		return func() bool {
			return strings.Contains(m.sh("openssl s_client -connect 127.0.0.1:8080 </dev/null 2>&1 || true"), "CN = "+name)
		}
	}
	m.sh(fmt.Sprintf(issue, "first"))
	m.configure("tls-cert: /etc/surehook/tls.crt\ntls-key: /etc/surehook/tls.key")
	m.sh("systemctl restart surehook")
	testkit.WaitFor(t, patience, "the server has the first certificate", serves("first"))
	process := m.property("MainPID")

	m.sh(fmt.Sprintf(issue, "second") + "; systemctl reload surehook")
	testkit.WaitFor(t, patience, "the server has the second certificate", serves("second"))
	if m.property("MainPID") != process || m.property("NRestarts") != "0" {
		t.Error("a reload ended the server")
	}
}

func TestDebKeepsEventsThroughUpgradeCrashRebootAndRemoval(t *testing.T) {
	for _, store := range []string{"sqlite", "postgres"} {
		t.Run(store, func(t *testing.T) {
			m := installDeb(t)
			if store == "postgres" {
				m.usePostgres()
			}
			m.server.subscribe()
			m.receiver.wantDeliveryAcross(m.server.publish, func() {
				m.sh("apt-get install --yes /upgrade/*.deb")
			})
			if got := onHost(t, m.process()+"/exe", "version"); !strings.HasPrefix(got, "surehook "+secondVersion+" (commit ") {
				t.Errorf("after the upgrade, the service runs %s", got)
			}
			m.receiver.wantDeliveryAcross(m.server.publish, func() {
				m.sh("systemctl kill --signal=KILL surehook")
			})
			m.receiver.wantDeliveryAcross(m.server.publish, func() {
				m.podman("restart", "--time=120", m.name)
				m.awaitBoot()
			})
			m.wantRemovalToKeepTheData()
		})
	}
}

func (m *machine) usePostgres() {
	m.sh(`systemctl enable postgresql; systemctl start postgresql@15-main; sudo -u postgres createuser surehook; sudo -u postgres createdb --owner=surehook surehook`)
	m.writeFile(debEnv, "SUREHOOK_DATABASE=postgres:///surehook?host=/run/postgresql\nSUREHOOK_MASTER_KEY="+masterKey)
	m.sh("systemctl stop surehook; rm " + debData + "/*")
	m.restart()
}

func (m *machine) wantRemovalToKeepTheData() {
	m.sh("apt-get remove --yes surehook")
	if state := m.property("ActiveState"); state != "inactive" {
		m.t.Errorf("after the removal, the service is %s", state)
	}
	const checksums = "find " + debEnv + " " + debData + " -type f -exec sha256sum {} +"
	before := m.sh(checksums)
	m.sh("apt-get purge --yes surehook; apt-get install --yes /upgrade/*.deb")
	if m.sh(checksums) != before {
		m.t.Error("purging and installing the package changed the data or the keys")
	}
	m.server = newAPI(m.t, m.network(), "127.0.0.1:8080", m.server.key)
	m.configure("allow-networks: [" + containerNetworks + "]")
	m.restart()
	m.receiver.await(m.server.publish())
}

func TestDebReadsAnOutboxInAnotherUsersSQLiteFile(t *testing.T) {
	const sqlite = "sudo -u shop sqlite3 -cmd '.timeout 10000' /srv/shop/shop.db"
	m := installDeb(t)
	m.server.subscribe()
	m.sh("useradd shop; install -d -o shop -m 700 /srv/shop")
	m.sh("(echo 'PRAGMA journal_mode = WAL;'; surehook outbox schema sqlite) | " + sqlite)
	insert := func() (marker string) {
		marker = newMarker()
		m.sh(sqlite + ` "INSERT INTO surehook_outbox (event) VALUES (json_object('type', 'order.paid', 'data', json_object('order', '` + marker + `')))"`)
		return marker
	}
	waiting := insert()

	m.writeFile("/etc/systemd/system/surehook.service.d/override.conf", manualBlock(t, "outbox.md", "[Service]"))
	m.sh("systemctl daemon-reload")
	m.restart()
	m.receiver.await(waiting)
	m.receiver.await(insert())

	// Shared memory stands for whatever else the application owns.
	m.sh("sudo -u shop touch /dev/shm/shop")
	m.receiver.wantDeliveryAcross(insert, func() { m.sh("apt-get install --yes /upgrade/*.deb") })
	if m.sh("ls /dev/shm") != "shop" {
		t.Error("stopping the service deleted the application's shared memory")
	}
}
