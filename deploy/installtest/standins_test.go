//go:build linux

package installtest

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

const (
	debianImage = "localhost/debian"
	// Debian 13's systemd does not start on a machine with version 1 of control groups.
	debianRelease  = "bookworm"
	debianPackages = "ca-certificates,dbus,passwd,postgresql,sqlite3,sudo,systemd,tzdata"
)

// buildStandIns builds the images that the deployment files name, unless an earlier host has.
func (h *host) buildStandIns() {
	bases := regexp.MustCompile(`(?m)^FROM (?:--\S+ )?(\S+)`).FindAllStringSubmatch(readFile(h.t, "../Dockerfile"), -1)
	postgres := postgresImage(h.t)
	if h.command("podman", "image", "exists", postgres).Run() == nil {
		return
	}
	archive := filepath.Join(h.t.TempDir(), "debian.tar")
	onHost(h.t, "mmdebstrap", "--variant=apt", "--include="+debianPackages, debianRelease, archive)
	h.podman("import", archive, "localhost/packages")

	cert, _ := selfSigned(h.t, workDir)
	h.write("deploy/installtest/testdata/standins/receiver.crt", readFile(h.t, cert))
	for _, standIn := range [][2]string{
		{"debian", debianImage},
		{"golang", "docker.io/library/" + bases[0][1]},
		{"distroless", bases[1][1]},
		{"postgres", postgres},
	} {
		h.podman("build", "--network=none", "--target="+standIn[0], "--tag="+standIn[1],
			"--build-arg=GOFLAGS="+onHost(h.t, "go", "env", "GOFLAGS"), "deploy/installtest/testdata/standins")
	}
}

func postgresImage(t *testing.T) string {
	return "docker.io/library/" + parse(t, readFile(t, "../compose/postgres.yaml"))[0].text("services/postgres/image")
}

// goToolchain returns the variable with which a build mounts this machine's Go toolchain
// and caches into the stand-in for the Go image.
func (h *host) goToolchain() string {
	onHost(h.t, "go", "-C", testkit.Root(h.t), "mod", "download")
	paths := strings.Split(onHost(h.t, "go", "env", "GOROOT", "GOMODCACHE", "GOCACHE"), "\n")
	settings := filepath.Join(podmanHome(), "build.conf")
	writeFile(h.t, settings, fmt.Sprintf("[containers]\nvolumes = [%q, %q, %q]\n", paths[0]+":/goroot:ro", paths[1]+":/modules:ro", paths[2]+":/cache"))
	return "CONTAINERS_CONF_OVERRIDE=" + settings
}

// buildImage builds the image "surehook" from the Dockerfile, with the manual's command.
func (h *host) buildImage() {
	h.run(h.goToolchain(), "sh", "-ec", manualLine(h.t, "install.md", "-t surehook ."))
}
