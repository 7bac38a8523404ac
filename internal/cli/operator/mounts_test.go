//go:build unix

package operator_test

import (
	"errors"
	"io/fs"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/surehook/surehook/internal/testkit/clitest"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

// pod is a directory with a secret and a volume, laid out as Kubernetes does with fsGroup.
type pod struct{ bin, key, data string }

func newPod(t *testing.T) pod {
	t.Helper()
	dir := t.TempDir()
	p := pod{bin: filepath.Join(dir, "surehook"), key: filepath.Join(dir, "key"), data: filepath.Join(dir, "data")}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	program, err := os.ReadFile(self)
	if err := errors.Join(err, os.Chmod(filepath.Dir(dir), 0o750), os.WriteFile(p.bin, program, 0o750),
		os.WriteFile(filepath.Join(dir, "..key"), []byte(strings.Repeat("ab", 32)), 0o440), os.Symlink("..key", p.key),
		os.Mkdir(p.data, 0o700), os.Chmod(p.data, 0o770|fs.ModeSetgid)); err != nil {
		t.Fatal(err)
	}
	return p
}

// publish starts a server, waits for the warnings, publishes an event and kills the
// server. Under root, the server shares only the files' group.
func (p pod) publish(t *testing.T, environ []string, warnings ...string) {
	t.Helper()
	s := &clitest.Server{T: t, Cmd: exec.Command(p.bin, "serve", "--listen", "127.0.0.1:0", "--data", p.data)}
	s.Cmd.Env, s.Cmd.Stderr = append([]string{"SUREHOOK_ADMIN_KEY=" + clitest.AdminKey, "HOME=" + p.data}, environ...), &s.Output
	if os.Getuid() == 0 {
		s.Cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65532, Gid: uint32(os.Getgid())}}
	}
	if err := s.Cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = s.Cmd.Process.Kill(), s.Cmd.Wait() }()
	for _, phrase := range append(warnings, "listens on") {
		s.Output.Wait(t, phrase, 0)
	}
	s.URL = clitest.Listens.FindStringSubmatch(s.Output.String())[1]
	if code, v := s.Post(clitest.AdminKey, "/v1/events", `{"type":"a.b","data":1}`); code != http.StatusAccepted {
		t.Fatal(code, v)
	}
}

func TestMountedVolumeOfAnotherUserOnlyWarns(t *testing.T) {
	p := newPod(t)
	p.publish(t, nil)
	files, err := os.ReadDir(p.data)
	for _, f := range files {
		path := filepath.Join(p.data, f.Name())
		err = errors.Join(err, os.Chown(path, os.Getuid(), -1), os.Chmod(path, 0o660))
	}
	if err != nil {
		t.Fatal(err)
	}
	warnings := []string{"accessible to its group (mode 0660)"}
	if os.Getuid() == 0 {
		warnings = append(warnings, "cannot restrict a store file")
	}
	p.publish(t, nil, warnings...)
}

func TestMountedSecretAndReadOnlyDirectoryOnlyWarn(t *testing.T) {
	dsn, p := pgserver.Database(t), newPod(t)
	if err := os.Chmod(p.data, 0o550); err != nil {
		t.Fatal(err)
	}
	p.publish(t, []string{"SUREHOOK_DATABASE=" + dsn, "SUREHOOK_MASTER_KEY_FILE=" + p.key},
		"accessible to its group (mode 0440)", "the data directory is not writable")
}
