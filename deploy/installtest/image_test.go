//go:build linux

package installtest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/surehook/surehook/internal/testkit"
)

// imageStore is a private buildah store that needs neither a container runtime nor a registry.
type imageStore struct {
	t   *testing.T
	dir string
}

func (s imageStore) buildah(args ...string) string {
	flags := []string{"--root", s.dir + "/root", "--runroot", s.dir + "/run", "--storage-driver=vfs"}
	out, err := output(exec.CommandContext(s.t.Context(), "buildah", append(flags, args...)...))
	must(s.t, err)
	return strings.TrimSpace(out)
}

// standIn creates an empty image with the name of a base image. Its links lead to
// this machine's programs once /usr is mounted.
func (s imageStore) standIn(name string, links []string, env ...string) {
	working := s.buildah("from", "--pull-never", "scratch")
	root := s.buildah("mount", working)
	must(s.t, os.Mkdir(filepath.Join(root, "tmp"), 0o755))
	for _, link := range links {
		must(s.t, os.Symlink("usr/"+link, filepath.Join(root, link)))
	}
	for _, variable := range env {
		s.buildah("config", "--env", variable, working)
	}
	s.buildah("commit", "--rm", working, name)
}

// build builds the Dockerfile. This machine's Go toolchain and caches replace the Go image.
func (s imageStore) build(name string) {
	t := s.t
	dockerfile, err := os.ReadFile("../Dockerfile")
	must(t, err)
	bases := regexp.MustCompile(`(?m)^FROM (?:--\S+ )?(\S+)`).FindAllStringSubmatch(string(dockerfile), -1)
	s.standIn(bases[0][1], []string{"bin", "lib", "lib64"}, "PATH=/goroot/bin:/usr/bin", "GOMODCACHE=/modules", "GOCACHE=/cache", "GOPROXY=off")
	s.standIn(bases[1][1], nil)
	onHost(t, "go", "mod", "download")
	s.buildah("build", "--pull-never", "--isolation=chroot", "--file=../Dockerfile", "--tag="+name,
		"--format=docker", // the OCI format has no health check
		"--volume=/usr:/usr:ro", "--volume="+onHost(t, "go", "env", "GOROOT")+":/goroot:ro",
		"--volume="+onHost(t, "go", "env", "GOMODCACHE")+":/modules:ro", "--volume="+onHost(t, "go", "env", "GOCACHE")+":/cache",
		testkit.Root(t))
}

func TestImageBuildsAndDeliversAsItsUser(t *testing.T) {
	installTier(t)
	store := imageStore{t, t.TempDir()}
	store.build("surehook")
	config := parse(t, store.buildah("inspect", "--type=image", "surehook"))[0].at("Docker/config")
	words := func(path string) (words []string) {
		for _, item := range config.list(path) {
			words = append(words, fmt.Sprint(item.value))
		}
		return words
	}
	c := newContainer(t)
	c.chroot, c.root = store.buildah("mount", store.buildah("from", "--pull-never", "surehook")), "/"
	c.binary, c.args = config.text("Entrypoint/0"), words("Cmd")
	if want := slices.Concat([]string{"CMD", c.binary}, c.healthcheck); !slices.Equal(words("Healthcheck/Test"), want) {
		t.Errorf("the health check is %q, want %q", words("Healthcheck/Test"), want)
	}
	_, err := fmt.Sscanf(config.text("User"), "%d:%d", &c.user.Uid, &c.user.Gid)
	must(t, err)
	c.env = map[string]string{"SUREHOOK_ADMIN_KEY": adminKey, "SUREHOOK_ALLOW_NETWORKS": "127.0.0.0/8"}
	for _, variable := range words("Env") {
		name, value, _ := strings.Cut(variable, "=")
		c.env[name] = value
	}
	c.start()
	c.subscribe()(c)
	info, err := os.Stat(c.chroot + "/var/lib/surehook/surehook.db")
	must(t, err)
	if owner := info.Sys().(*syscall.Stat_t).Uid; owner != 65532 {
		t.Errorf("user %d wrote the store", owner)
	}
}
