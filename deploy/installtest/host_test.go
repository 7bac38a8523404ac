//go:build linux

package installtest

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/surehook/surehook/internal/testkit"
)

// hostInit is the first process of a host. A new /run keeps Podman's state off the machine,
// and hides the machine's systemd from it.
const hostInit = `mount --make-rprivate /
mount -t proc proc /proc
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /dev/shm
ip link set lo up
echo ready
exec catatonit -P`

// The limits are within those of most machines. Podman's defaults are higher, and root cannot
// always raise its own.
const containersConf = `
[containers]
default_ulimits = ["nofile=16384:16384", "nproc=4096:4096"]
log_driver = "k8s-file"
seccomp_profile = "PODMAN/share/containers/seccomp.json"
[engine]
cgroup_manager = "cgroupfs"
compose_providers = ["docker-compose"]
compose_warning_logs = false
conmon_path = ["PODMAN/bin/conmon"]
events_logger = "file"
helper_binaries_dir = ["PODMAN/lib/podman", "PODMAN/bin"]
image_copy_tmp_dir = "HOME"
pull_policy = "never"
runtime = "runc"
[engine.runtimes]
runc = ["PODMAN/bin/runc"]
[network]
network_backend = "netavark"
network_config_dir = "/run/networks"
`

const storageConf = `
[storage]
driver = "overlay"
graphroot = "HOME/storage"
runroot = "/run/containers"
`

// containerNetworks has the addresses that Podman gives to containers.
const containerNetworks = "10.88.0.0/15"

// host runs commands as a user would on a machine with Podman, where docker is an alias of podman.
type host struct {
	t   *testing.T
	pid string   // of its first process
	dir string   // where commands start: a copy of the checkout
	env []string // of its commands
}

// podmanHome holds Podman's settings and images, which all hosts share. So only one host may exist at a time.
func podmanHome() string { return filepath.Join(workDir, "podman") }

// newHost starts a host that has the stand-in images, and a network with the name "test".
func newHost(t *testing.T) *host {
	installTier(t)
	if os.Geteuid() != 0 {
		t.Fatal("the container tests need root")
	}
	h := &host{t: t, dir: copyCheckout(t), env: configurePodman(t)}
	h.startNamespaces()
	t.Cleanup(h.removeContainers)
	h.buildStandIns()
	h.podman("network", "create", "test")
	return h
}

// copyCheckout lets the manual's steps write files, such as .env, without changing the checkout.
func copyCheckout(t *testing.T) string {
	dir := t.TempDir()
	onHost(t, "sh", "-ec", `cd "$0"; git ls-files -z --cached --others --exclude-standard | tar --null --ignore-failed-read -cT - | tar -xC "$1"`, testkit.Root(t), dir)
	onHost(t, "sh", "-ec", `cd "$0"; git init; git -c user.name=test -c user.email=test@example.com commit --allow-empty -m test`, dir)
	return dir
}

// configurePodman writes Podman's settings, and returns the environment that selects them.
func configurePodman(t *testing.T) []string {
	home := podmanHome()
	prefix := filepath.Join(testkit.Root(t), "bin/tools/conda/podman")
	paths := strings.NewReplacer("PODMAN", prefix, "HOME", home)
	writeFile(t, home+"/containers.conf", paths.Replace(containersConf))
	writeFile(t, home+"/storage.conf", paths.Replace(storageConf))
	writeFile(t, home+"/.config/containers/policy.json", `{"default": [{"type": "insecureAcceptAnything"}]}`)
	onHost(t, "mkdir", "-p", home+"/bin")
	for _, name := range []string{"podman", "docker"} {
		onHost(t, "ln", "-sf", prefix+"/bin/podman", home+"/bin/"+name)
	}
	return []string{
		"HOME=" + home,
		"PATH=" + home + "/bin:" + os.Getenv("PATH"),
		"CONTAINERS_CONF=" + home + "/containers.conf",
		"CONTAINERS_STORAGE_CONF=" + home + "/storage.conf",
		"BUILDAH_FORMAT=docker", // the OCI format has no health check
		"PODMAN_IGNORE_CGROUPSV1_WARNING=1",
	}
}

func (h *host) startNamespaces() {
	first := exec.Command("sh", "-ec", hostInit) // the cleanup needs the host after the test's context has ended
	first.SysProcAttr = &syscall.SysProcAttr{Cloneflags: unix.CLONE_NEWNET | unix.CLONE_NEWNS | unix.CLONE_NEWPID, Pdeathsig: syscall.SIGKILL}
	first.Stderr = os.Stderr
	out, err := first.StdoutPipe()
	must(h.t, err)
	must(h.t, first.Start())
	h.t.Cleanup(func() {
		_ = first.Process.Kill() // the kernel then ends every process of the host
		_ = first.Wait()
	})
	if _, err := bufio.NewReader(out).ReadString('\n'); err != nil {
		h.t.Fatalf("the host did not start: %v", err)
	}
	h.pid = strconv.Itoa(first.Process.Pid)
}

// removeContainers leaves only the images for the next host.
func (h *host) removeContainers() {
	if h.t.Failed() {
		h.t.Log(h.shell(`podman ps --all; for name in $(podman ps --all --format '{{.Names}}'); do echo "== $name"; podman logs --tail=30 "$name" 2>&1; done`))
	}
	h.shell(`podman pod rm --all --force --time=0; podman rm --all --force --time=0; podman volume rm --all; podman secret rm --all`)
}

func (h *host) command(args ...string) *exec.Cmd {
	enter := []string{"--target", h.pid, "--net", "--mount", "--pid", "env", "--chdir", h.dir}
	cmd := exec.Command("nsenter", slices.Concat(enter, args)...) // it ends with the host
	cmd.Env = h.env
	return cmd
}

func (h *host) run(args ...string) string {
	h.t.Helper()
	out, err := output(h.command(args...))
	if err != nil {
		h.t.Fatalf("%q: %v", args, err)
	}
	return strings.TrimSpace(out)
}

func (h *host) shell(script string) string {
	h.t.Helper()
	return h.run("sh", "-ec", script)
}

func (h *host) podman(args ...string) string {
	h.t.Helper()
	return h.run(append([]string{"podman"}, args...)...)
}

// write creates a file below the directory of the host's commands.
func (h *host) write(path, text string) {
	writeFile(h.t, filepath.Join(h.dir, path), text)
}

// path returns the name under which the test can open one of the host's files.
func (h *host) path(name string) string { return "/proc/" + h.pid + "/root" + name }

func (h *host) network() network { return network("/proc/" + h.pid + "/ns/net") }

// network is the path of a network namespace.
type network string

// enter calls open on a thread in the namespace. The sockets that open creates stay there.
// The thread must not end, because that would kill the children that it started with Pdeathsig.
func (n network) enter(open func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	original, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer func() { _ = original.Close() }()
	namespace, err := os.Open(string(n))
	if err != nil {
		return err
	}
	defer func() { _ = namespace.Close() }()
	if err := unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET); err != nil {
		return fmt.Errorf("entering %s: %w", n, err)
	}
	err = open()
	return errors.Join(err, unix.Setns(int(original.Fd()), unix.CLONE_NEWNET))
}

// dial needs an IP address, because a lookup would run on another thread.
func (n network) dial(ctx context.Context, protocol, address string) (conn net.Conn, err error) {
	err = n.enter(func() error {
		conn, err = new(net.Dialer).DialContext(ctx, protocol, address)
		return err
	})
	return conn, err
}

func (n network) listen(ctx context.Context, address string) (listener net.Listener, err error) {
	err = n.enter(func() error {
		listener, err = new(net.ListenConfig).Listen(ctx, "tcp", address)
		return err
	})
	return listener, err
}
