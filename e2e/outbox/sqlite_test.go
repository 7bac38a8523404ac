package outbox_test

import (
	"database/sql"
	"errors"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"runtime"
	"testing"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/outboxtest"
)

func newFile(t *testing.T) *table {
	t.Helper()
	return newTable(t, outboxtest.New(t, sqlite))
}

// closeFile closes the application's connections, which leaves all data in the main file.
func (db *table) closeFile() {
	db.t.Helper()
	check(db.t, db.DB.Close())
}

func exists(t *testing.T, path string) bool {
	t.Helper()
	_, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false
	}
	check(t, err)
	return true
}

// missingFile returns the path and the URL of a database in a new, empty directory.
func missingFile(t *testing.T) (path, fileURL string) {
	path = filepath.Join(t.TempDir(), "the app.db")
	return path, (&url.URL{Scheme: "sqlite", Path: filepath.ToSlash(path)}).String()
}

func TestMissingFileIsNotCreated(t *testing.T) {
	t.Parallel()
	path, fileURL := missingFile(t)
	s := newServer(t, fileURL).start()
	s.awaitFailure("disconnected", "not_found", "")
	files, err := os.ReadDir(filepath.Dir(path))
	check(t, err)
	if len(files) > 0 {
		t.Fatalf("the directory has %v, want no files", files)
	}

	db := newFile(t)
	db.Insert(event("waiting"))
	db.closeFile()
	check(t, os.Rename(db.Name, path))
	s.store.awaitCount(t, "waiting", 1)
	s.await("state", "running")
}

func TestFileOfAnotherUserStopsTheSource(t *testing.T) {
	testkit.Needs(t, "root")
	if os.Geteuid() != 0 {
		t.Skip("only root can give a file to another user")
	}
	t.Parallel()
	db := newFile(t)
	db.Insert(event("waiting"))
	db.closeFile()
	const nobody = 65534
	check(t, os.Chown(db.Name, nobody, nobody))
	s := newServer(t, db.URL).start()
	s.awaitFailure("disconnected", "permission", "user")
	s.expectEvents()
	for _, suffix := range []string{"-wal", "-shm"} {
		if exists(t, db.Name+suffix) {
			t.Errorf("the %s file exists, want none, because it could lock the application out", suffix)
		}
	}

	check(t, os.Chown(db.Name, 0, 0))
	s.store.awaitCount(t, "waiting", 1)
}

func TestFileKeepsItsJournalModeAndPermissions(t *testing.T) {
	t.Parallel()
	const permissions = 0o664
	db := newFile(t)
	db.DB.SetMaxOpenConns(1) // a new connection would switch to WAL again
	db.Exec("PRAGMA journal_mode = delete")
	check(t, os.Chmod(db.Name, permissions))

	s := newServer(t, db.URL).start()
	db.Insert(event("good"), badRow)
	db.awaitRows(0, 1)
	s.stop()
	if got := db.texts("PRAGMA journal_mode")[0]; got != "delete" {
		t.Errorf("the journal mode is %s, want it to remain delete", got)
	}
	info, err := os.Stat(db.Name)
	check(t, err)
	if got := info.Mode().Perm(); got != permissions && runtime.GOOS != "windows" {
		t.Errorf("the file's permissions are %o, want them to remain %o", got, permissions)
	}
}

// awaitClosed relies on the last connection removing the write-ahead log.
func awaitClosed(t *testing.T, path string) {
	t.Helper()
	if !eventually(func() bool { return !exists(t, path+"-wal") }) {
		t.Fatal("the write-ahead log still exists, want an idle reader to close the file")
	}
}

func TestIdleReaderClosesTheFileAndNoticesChanges(t *testing.T) {
	t.Parallel()
	db := newFile(t)
	db.Insert(event("first"))
	db.closeFile()
	s := newServer(t, db.URL).start()
	s.store.awaitCount(t, "first", 1)
	awaitClosed(t, db.Name)

	t.Log("an application opens the file for one insert")
	db = &table{Database: outboxtest.OnSQLite(t, db.Name), t: t}
	db.Insert(event("second"))
	db.closeFile()
	s.store.awaitCount(t, "second", 1)
	awaitClosed(t, db.Name)

	t.Log("the file is replaced by one with the same numbers")
	restored := newFile(t)
	restored.Insert(event("restored"))
	restored.closeFile()
	check(t, os.Rename(restored.Name, db.Name))
	s.store.awaitCount(t, "restored", 1)
	s.expectEvents("first", "second", "restored")
}

func TestDirectoryReplacedBetweenReadAndDelete(t *testing.T) {
	t.Parallel()
	db := newFile(t)
	db.Insert(event("old"))
	db.closeFile()
	restored := newFile(t)
	s := newServer(t, db.URL)
	s.store.set(holdWrites)
	s.start()
	s.store.awaitWrites(t, 1)

	restored.Insert(event("restored"))
	restored.closeFile()
	directory := filepath.Dir(db.Name)
	check(t, os.Rename(directory, filepath.Join(t.TempDir(), "old")))
	check(t, os.Rename(filepath.Dir(restored.Name), directory))
	s.store.release()
	s.store.awaitCount(t, "restored", 1)
	s.expectEvents("old", "restored")
}

// Any write by Surehook would make an application's read-then-write transaction fail at once.
func TestIdleReaderDoesNotWriteToTheFile(t *testing.T) {
	t.Parallel()
	db := newFile(t)
	db.DB.SetMaxOpenConns(1) // data_version changes only with other connections' commits
	version := db.Int("PRAGMA data_version")
	s := newServer(t, db.URL).start()
	for count := 1; count <= 2; count++ {
		db.Exec("INSERT INTO surehook_outbox (event, error) VALUES ('', 'set aside')")
		s.await("refused_rows", count)
	}
	s.stop()
	if got := db.Int("PRAGMA data_version"); got != version {
		t.Errorf("data_version is %d, want it to remain %d without waiting rows", got, version)
	}
}

func TestReaderWaitsForTheApplicationsWriteTransaction(t *testing.T) {
	t.Parallel()
	db := newFile(t)
	db.Insert(event("committed"))
	s := newServer(t, db.URL)
	s.store.set(holdWrites)
	s.start()
	s.store.awaitWrites(t, 1)

	tx := db.begin(sql.LevelDefault)
	tx.exec("SELECT count(*) FROM surehook_outbox")
	s.store.release()
	s.store.awaitCount(t, "committed", 1)
	tx.insert(event("open"))
	s.expectEvents("committed")
	tx.commit()

	abandoned := db.begin(sql.LevelDefault)
	abandoned.insert(event("abandoned"))
	check(t, abandoned.Rollback())
	db.awaitEmpty()
	s.expectEvents("committed", "open")
}

// With a rollback journal, a writer that waits for one reader locks out every new reader.
func TestLongReadDoesNotLockOutOtherReaders(t *testing.T) {
	t.Parallel()
	db := newFile(t)
	db.Insert(event("waiting"))
	db.closeFile()
	connect := func(pragmas string) *sqlite3.Conn {
		conn, err := sqlite3.Open(db.Name)
		check(t, err)
		t.Cleanup(func() { _ = conn.Close() })
		check(t, conn.Exec(pragmas))
		return conn
	}
	report := connect("PRAGMA journal_mode = delete")
	other := connect("PRAGMA busy_timeout = 0")
	reads := func() bool { return other.Exec("SELECT count(*) FROM surehook_outbox") == nil }

	s := newServer(t, db.URL)
	s.store.set(holdWrites)
	s.start()
	s.store.awaitWrites(t, 1)
	check(t, report.Exec("PRAGMA busy_timeout = 60000; BEGIN; SELECT count(*) FROM surehook_outbox"))
	s.store.release()
	testkit.WaitFor(t, patience, "the source should try to delete the row", func() bool { return !reads() })
	testkit.WaitFor(t, patience, "the source should let other readers in", reads)
	if failure := s.status().Get("last_error").Str; failure != "" {
		t.Errorf("other readers were locked out until the source gave up with %q", failure)
	}
	check(t, report.Exec("COMMIT"))
	s.await("lag", 0)
	s.expectEvents("waiting")
}
