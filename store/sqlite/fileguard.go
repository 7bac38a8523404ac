package sqlite

import (
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"syscall"
)

// fileGuard detects that the store's files were deleted, renamed, replaced or
// overwritten. SQLite does not notice that in WAL mode, and would keep committing to
// files that no restart can find.
type fileGuard struct {
	db, wal, shm guardedFile

	mu   sync.Mutex
	last fileState
}

// guardedFile is held open so that its inode number cannot be reused.
type guardedFile struct {
	path string
	file *os.File // nil if the platform does not use this file
	info fs.FileInfo
}

// open starts guarding. resolved is SQLite's name for the configured path: absolute
// and without symbolic links.
func (g *fileGuard) open(configured, resolved string) error {
	if err := errors.Join(g.db.open(resolved), g.wal.open(resolved+"-wal"), g.shm.open(resolved+"-shm")); err != nil {
		g.close()
		return err
	}
	// A restart follows the configured path, so its links must stay intact too.
	linked := g.db
	if linked.path, _ = filepath.Abs(configured); linked.moved() == nil { // an empty path counts as moved
		g.db = linked
	}
	g.last = g.readState()
	return nil
}

func (g *fileGuard) close() {
	for _, f := range []*os.File{g.db.file, g.wal.file, g.shm.file} {
		_ = f.Close() // read-only
	}
}

func (g *fileGuard) check() error {
	return cmp.Or(g.db.moved(), g.wal.moved(), g.shm.moved(), g.overwritten())
}

func (f *guardedFile) open(path string) (err error) {
	f.path = path
	if f.file, err = os.Open(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	f.info, err = f.file.Stat()
	return err
}

// moved returns an error if the path is known not to name the open file any more.
func (f *guardedFile) moved() error {
	if f.file == nil {
		return nil
	}
	named, err := os.Stat(f.path)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
		return fmt.Errorf("%s was deleted or renamed", f.path)
	}
	if err == nil && !os.SameFile(named, f.info) {
		// Some file systems renumber inodes, so ask the open file again.
		if held, err := f.file.Stat(); err != nil || !os.SameFile(named, held) {
			return fmt.Errorf("%s was replaced", f.path)
		}
	}
	return nil
}

// fileState is a consistent sample of the three files, or zero if none could be taken.
type fileState struct {
	index           walIndex
	header          [100]byte
	dbSize, walSize int64
}

// walIndex holds fields of the -shm file's header.
type walIndex struct {
	frames, backfilled, attempted uint32
	salt                          uint64 // changes when the log restarts
	pageSize                      uint16
}

// overwritten detects changes that keep the inode, such as cp onto the database. Only
// a checkpoint may change the database file, and every process records its
// checkpoints in the -shm file.
func (g *fileGuard) overwritten() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	now, last := g.readState(), g.last
	if now == (fileState{}) {
		return nil
	}
	checkpointed := now.index.salt != last.index.salt || now.index.backfilled != last.index.backfilled || last == fileState{}
	if !checkpointed && (now.header != last.header || now.dbSize != last.dbSize) {
		return fmt.Errorf("%s was overwritten", g.db.path)
	}
	if now.walSize < int64(now.index.frames)*int64(now.index.pageSize) {
		return fmt.Errorf("%s was truncated", g.wal.path)
	}
	g.last = now
	return nil
}

func (g *fileGuard) readState() fileState {
	s := fileState{index: g.readIndex()}
	db, dbErr := g.db.file.Stat()
	wal, walErr := g.wal.file.Stat()
	if dbErr != nil || walErr != nil {
		return fileState{}
	}
	s.dbSize, s.walSize = db.Size(), wal.Size()
	n, _ := g.db.file.ReadAt(s.header[:], 0) // the length is checked below
	checkpointing := s.index.backfilled != s.index.attempted
	if int64(n) < min(s.dbSize, int64(len(s.header))) || s.index == (walIndex{}) || checkpointing || s.index != g.readIndex() {
		return fileState{}
	}
	return s
}

func (g *fileGuard) readIndex() walIndex {
	var b [136]byte
	if _, err := g.shm.file.ReadAt(b[:], 0); err != nil || [48]byte(b[:]) != [48]byte(b[48:]) { // the two copies differ during a write
		return walIndex{}
	}
	e := binary.NativeEndian
	return walIndex{pageSize: e.Uint16(b[14:]), frames: e.Uint32(b[16:]), salt: e.Uint64(b[32:]), backfilled: e.Uint32(b[96:]), attempted: e.Uint32(b[128:])}
}
