package sqlite

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/ncruces/go-sqlite3"
	"github.com/ncruces/go-sqlite3/util/vfsutil"
	"github.com/ncruces/go-sqlite3/vfs"
	"pgregory.net/rapid"

	"github.com/surehook/surehook"
)

func TestWALBufferMatchesUnbufferedFile(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var got, want vfsutil.SliceFile
		buffer := &walBuffer{File: &got, enabled: true}
		var offset int64
		write := func(t *rapid.T, offset int64) (end int64) {
			p := bytes.Repeat([]byte{rapid.Byte().Draw(t, "byte")}, rapid.IntRange(1, walBufferBytes).Draw(t, "size"))
			writeAll(t, p, offset, buffer, &want)
			return offset + int64(len(p))
		}
		t.Repeat(map[string]func(*rapid.T){
			"seek":  func(t *rapid.T) { offset = rapid.Int64Range(0, int64(len(want))).Draw(t, "offset") },
			"write": func(t *rapid.T) { offset = write(t, offset) },
			"write a page, and perhaps its header": func(t *rapid.T) {
				header := bytes.Repeat([]byte{rapid.Byte().Draw(t, "header")}, 24)
				end := write(t, offset+int64(len(header)))
				if rapid.Bool().Draw(t, "with header") {
					writeAll(t, header, offset, buffer, &want)
				}
				offset = end
			},
			"read": func(t *rapid.T) {
				p := make([]byte, len(want))
				if n, err := buffer.ReadAt(p, 0); !bytes.Equal(p[:n], want) {
					t.Fatalf("read does not reflect earlier writes (error: %v)", err)
				}
			},
			"sync": func(t *rapid.T) {
				if err := buffer.Sync(vfs.SYNC_FULL); err != nil || !bytes.Equal(got, want) {
					t.Fatalf("file is incomplete after Sync (error: %v)", err)
				}
			},
		})
	})
}

func writeAll(t *rapid.T, p []byte, offset int64, files ...vfs.File) {
	for _, f := range files {
		if _, err := f.WriteAt(p, offset); err != nil {
			t.Fatal(err)
		}
	}
}

type writeCountingFile struct {
	vfs.File
	writes int
}

func (f *writeCountingFile) WriteAt(p []byte, offset int64) (int, error) {
	f.writes++
	return f.File.WriteAt(p, offset)
}

// The buffer relies on the order of SQLite's writes, which a new version of SQLite can change.
func TestCommitWritesTheWALOnce(t *testing.T) {
	c, err := open(tempFile(t), false, 1024, Full)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.close() })
	if err := c.Exec(`CREATE TABLE pages (data BLOB); BEGIN; INSERT INTO pages VALUES (zeroblob(20000))`); err != nil {
		t.Fatal(err)
	}
	journal, err := c.FileControl("main", sqlite3.FCNTL_JOURNAL_POINTER)
	if err != nil {
		t.Fatal(err)
	}
	buffer := journal.(*walBuffer)
	file := &writeCountingFile{File: buffer.File}
	buffer.File = file
	if err := c.commit(); err != nil {
		t.Fatal(err)
	}
	if file.writes != 1 {
		t.Errorf("a commit of several pages wrote to the log %d times, want once", file.writes)
	}
}

type unwritableFile struct{ vfs.File }

func (unwritableFile) WriteAt([]byte, int64) (int, error) { return 0, os.ErrInvalid }

func TestFailedWALFlushFailsTheCommit(t *testing.T) {
	s := openFile(t, tempFile(t), Options{FreeFloor: -1})
	if err := s.bare(func(c *conn) error {
		journal, err := c.FileControl("main", sqlite3.FCNTL_JOURNAL_POINTER)
		if b, ok := journal.(*walBuffer); ok {
			b.File = unwritableFile{b.File}
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	if _, err := add(t, s, "e1", 10, false); surehook.CodeOf(err) != surehook.Unavailable {
		t.Fatalf("append to an unwritable log: %v", err)
	}
	if got, err := add(t, s, "e1", 10, false); err != nil || got.Duplicate {
		t.Fatalf("retry: %+v, %v", got, err)
	}
	whole(t, s)
}

// A transaction that exceeds the page cache writes to the log before its commit,
// which then overwrites some of those pages and their checksums.
func TestLargeTransactionIsRecoveredFromWAL(t *testing.T) {
	for _, mode := range []Sync{Full, Normal} {
		s := openFile(t, tempFile(t), Options{FreeFloor: -1, Sync: mode})
		if err := s.write(1, func(c *conn) error {
			return c.Exec(`PRAGMA cache_size = 10;
				CREATE TABLE app_rows AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 500)
					SELECT 2 AS value, zeroblob(1000) AS padding FROM n;
				UPDATE app_rows SET value = 3`)
		}); err != nil {
			t.Fatal(err)
		}
		dir := t.TempDir()
		if err := os.CopyFS(dir, os.DirFS(filepath.Dir(s.path))); err != nil {
			t.Fatal(err)
		}
		recovered := openFile(t, filepath.Join(dir, filepath.Base(s.path)), Options{FreeFloor: -1})
		if got := queryInt(t, recovered, `SELECT sum(value) FROM app_rows`); got != 1500 {
			t.Errorf("%s: sum = %d, want 1500", mode, got)
		}
	}
}

func TestPathWithURICharacters(t *testing.T) {
	t.Chdir(t.TempDir())
	s := openFile(t, filepath.Join("a b#c%41&d+é?", "surehook.db"), Options{FreeFloor: -1})
	if _, err := add(t, s, "e1", 10, false); err != nil {
		t.Fatal(err)
	}
}
