//go:build unix

package sqlite

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

func openGuarded(t *testing.T, path string) *Store {
	t.Helper()
	s, err := Open(t.Context(), path, Options{FreeFloor: -1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() })
	return s
}

func appendID(t *testing.T, s *Store, id string) error {
	_, err := s.Append(t.Context(), storage.AppendRequest{Version: 0, Items: []storage.Append{{Event: &surehook.Event{ID: id, Type: "a", Data: make([]byte, 20<<10)}}}})
	return err
}

func hasID(t *testing.T, path, id string) bool {
	t.Helper()
	_, err := openGuarded(t, path).Event(t.Context(), nil, id)
	return err == nil
}

func TestLostFilesStopTheStore(t *testing.T) {
	for script, want := range map[string]struct{ complete, restored string }{
		"rm d/db":                             {complete: "d/db.recovered*"},
		"rm d/db d/db-wal d/db-shm":           {complete: "d/db.recovered*"},
		"rm d/db-wal":                         {complete: "d/db"},
		"rm d/db-shm":                         {complete: "d/db"},
		"mv d/db d/renamed":                   {complete: "d/renamed"},
		"mv d gone && rm -r gone":             {complete: "db.recovered*"},
		"mv backup d/db":                      {complete: "d/db.recovered*", restored: "d/db"},
		"mv d e && mkdir d && mv backup d/db": {complete: "e/db", restored: "d/db"},
		"cp backup d/db":                      {restored: "d/db"},
		": > d/db-wal":                        {},
	} {
		t.Run(script, func(t *testing.T) {
			t.Chdir(t.TempDir())
			s := openGuarded(t, "d/db")
			for _, err := range []error{appendID(t, s, "early"), s.Backup(t.Context(), "backup", nil), appendID(t, s, "late"),
				exec.CommandContext(t.Context(), "sh", "-c", script).Run()} {
				if err != nil {
					t.Fatal(err)
				}
			}
			for i, err := range []error{appendID(t, s, "lost"), s.Health(t.Context()), s.Tx(t.Context(), func(*Tx) error { return nil }), s.Err(), s.Close()} {
				if surehook.CodeOf(err) != surehook.Unavailable {
					t.Errorf("call %d: %v", i, err)
				}
			}
			if found, _ := filepath.Glob(want.complete); want.complete != "" && (len(found) != 1 || !hasID(t, found[0], "late")) {
				t.Errorf("the accepted event is not in %s: %v", want.complete, found)
			}
			if want.restored != "" {
				got, err := openGuarded(t, want.restored).ListEvents(t.Context(), surehook.EventFilter{}, surehook.Page{Limit: 9})
				if err != nil || len(got) != 1 {
					t.Errorf("the replacement has %d events, want 1: %v", len(got), err)
				}
			}
		})
	}
}

func TestIdleStoreNoticesLossAndLeavesItsSuccessorAlone(t *testing.T) {
	t.Chdir(t.TempDir())
	old := openGuarded(t, "d/db")
	if err := os.Rename("d", "e"); err != nil {
		t.Fatal(err)
	}
	successor := openGuarded(t, "d/db")
	select {
	case <-old.Failed():
	case <-time.After(time.Minute):
		t.Fatal("the loss was not noticed")
	}
	_ = old.Close()
	if err := appendID(t, successor, "a"); err != nil {
		t.Error(err)
	}
}

func TestOrdinaryFileUseIsNotALoss(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	if err := exec.CommandContext(t.Context(), "sh", "-c", "mkdir real && touch file && ln -s real d && ln -s ../file real/db").Run(); err != nil {
		t.Fatal(err)
	}
	s, path := openGuarded(t, "d/db"), filepath.Join(dir, "file")
	t.Chdir(t.TempDir())
	if err := s.bare(func(c *conn) error { return c.BusyTimeout(time.Minute) }); err != nil { // however long VACUUM takes
		t.Fatal(err)
	}
	var writer sync.WaitGroup
	writer.Go(func() {
		for i := range 100 {
			if err := appendID(t, s, strconv.Itoa(i)); err != nil {
				t.Error(err)
			}
		}
	})
	for i := range 12 {
		other, err := sqlite3.Open(path)
		if err != nil {
			t.Error(err)
			break
		}
		sql := []string{"PRAGMA wal_checkpoint", "PRAGMA wal_checkpoint(TRUNCATE)", "VACUUM"}[i%3]
		for _, err := range []error{other.BusyTimeout(time.Minute), other.Exec(sql), other.Close(), os.Chtimes(path, time.Now(), time.Now()),
			BackupFile(t.Context(), path, strconv.Itoa(i), nil), s.checkFiles()} {
			if err != nil {
				t.Error(sql, err)
			}
		}
	}
	writer.Wait()
}
