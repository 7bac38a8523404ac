//go:build unix

package sqlite

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestRestoredFilesBelongToTheDirectoryOwner(t *testing.T) {
	backup, dir, owner := filepath.Join(t.TempDir(), "backup.db"), t.TempDir(), os.Geteuid()
	if owner == 0 {
		owner = 65534
	}
	s, err := Open(t.Context(), backup, Options{})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.Close(), os.Chown(dir, owner, -1)); err != nil {
		t.Fatal(err)
	}
	if _, err := RestoreFile(t.Context(), backup, filepath.Join(dir, "surehook.db"), false, func(int, int) {}); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"surehook.db", "surehook.db.lock"} {
		var file syscall.Stat_t
		if err := syscall.Stat(filepath.Join(dir, name), &file); err != nil || int(file.Uid) != owner {
			t.Errorf("%s belongs to %d, want %d (%v)", name, file.Uid, owner, err)
		}
	}
}

func TestBackupOfAStoppedStoreLeavesNoFileOfAnotherUser(t *testing.T) {
	dir := t.TempDir()
	owner := os.Geteuid()
	if owner == 0 {
		owner = 65534
	}
	path := filepath.Join(dir, "surehook.db")
	s, err := Open(t.Context(), path, Options{})
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(s.Close(), os.Chown(dir, owner, -1)); err != nil {
		t.Fatal(err)
	}
	if err := BackupFile(t.Context(), path, filepath.Join(t.TempDir(), "backup.db"), nil); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{path + "-wal", path + "-shm"} {
		var file syscall.Stat_t
		if syscall.Stat(name, &file) == nil && int(file.Uid) != owner {
			t.Errorf("%s belongs to %d, want %d", name, file.Uid, owner)
		}
	}
}
