package sqlite

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

func TestOnlyABackupOrARestoreStartsPaused(t *testing.T) {
	dir := t.TempDir()
	file := func(name string) string { return filepath.Join(dir, name) }
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	// expect opens a file twice, and resumes it in between.
	expect := func(name string, restored bool) {
		t.Helper()
		for _, want := range []bool{restored, false} {
			s, err := Open(t.Context(), file(name), Options{})
			check(err)
			holds, err := s.Holds(t.Context(), storage.Holds{})
			check(err)
			if got := holds.Pause != nil && holds.Pause.Restored; got != want {
				t.Errorf("%s starts with the pause %+v, want restored to be %v", name, holds.Pause, want)
			}
			check(errors.Join(s.Resume(t.Context(), &surehook.AuditEntry{}), s.Close()))
		}
	}
	s, err := Open(t.Context(), file("original"), Options{})
	check(err)
	check(errors.Join(s.Backup(t.Context(), file("online"), nil), s.Close()))
	for _, name := range []string{"offline", "rolled back"} {
		check(BackupFile(t.Context(), file("original"), file(name), nil))
	}
	err = CompactFile(t.Context(), file("original"))
	check(err)
	check(os.Rename(file("original"), file("moved")))
	_, err = RestoreFile(t.Context(), file("moved"), file("restored"), false, nil)
	check(err)
	// A release that does not know the mark has run on this backup.
	c, err := sqlite3.Open(file("rolled back"))
	check(err)
	check(errors.Join(c.Exec(`UPDATE counters SET value = value + 1 WHERE name = 'epoch'`), c.Close()))

	expect("online", true)
	expect("offline", true)
	expect("restored", true)
	expect("moved", false)
	expect("rolled back", false)
}
