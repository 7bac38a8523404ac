package sqlite

import (
	"net/url"

	"github.com/ncruces/go-sqlite3"
	"github.com/ncruces/go-sqlite3/util/vfsutil"
	"github.com/ncruces/go-sqlite3/vfs"
)

const (
	bufferedVFSName = "surehook-buffered-wal"
	walBufferBytes  = 256 << 10
)

func init() { vfs.Register(bufferedVFSName, bufferedVFS{vfs.Find("os")}) }

// bufferedURI returns the name that opens path through bufferedVFS.
func bufferedURI(path string) string {
	return "file:" + url.PathEscape(path) + "?vfs=" + bufferedVFSName
}

// bufferedVFS is the operating system's VFS with a walBuffer in front of the
// write-ahead log. It must only be used with synchronous = FULL.
type bufferedVFS struct{ vfs.VFS }

func (v bufferedVFS) OpenFilename(name *vfs.Filename, flags vfs.OpenFlag) (vfs.File, vfs.OpenFlag, error) {
	file, opened, err := vfsutil.WrapOpenFilename(v.VFS, name, flags)
	if err == nil && flags&vfs.OPEN_WAL != 0 {
		file = &walBuffer{File: file}
	}
	return file, opened, err
}

// walBuffer merges the writes of a commit. SQLite writes each page and its
// header separately, which costs two system calls per page. It writes the page
// first, although the header precedes it in the file, so the latest write is held
// back until the next one shows their order.
//
// Writes are buffered only during conn.commit. With synchronous = FULL, SQLite
// syncs the log before it makes a commit visible, and Sync flushes the buffer,
// so neither readers nor crash recovery can miss a committed page.
type walBuffer struct {
	vfs.File
	enabled bool
	merged  extent
	latest  extent
}

// extent is data that has not yet been written to its offset in the file.
type extent struct {
	offset int64
	data   []byte
}

// commit commits the open transaction.
func (c *conn) commit() error {
	journal, err := c.FileControl("main", sqlite3.FCNTL_JOURNAL_POINTER)
	if err != nil {
		return err
	}
	if b, ok := journal.(*walBuffer); ok {
		b.enabled = true
		defer b.disable()
	}
	_, err = c.exec(`COMMIT`)
	return err
}

// disable discards the pages of a failed commit. They must not be written later,
// because the write lock may have been released.
func (b *walBuffer) disable() {
	b.enabled = false
	b.merged.data = b.merged.data[:0]
	b.latest.data = b.latest.data[:0]
}

func (b *walBuffer) WriteAt(p []byte, offset int64) (int, error) {
	if !b.enabled {
		return b.File.WriteAt(p, offset)
	}
	if len(b.latest.data) > 0 && offset+int64(len(p)) == b.latest.offset {
		return len(p), b.merge(p, offset)
	}
	if err := b.mergeLatest(); err != nil {
		return 0, err
	}
	b.latest.offset = offset
	b.latest.data = append(b.latest.data, p...)
	return len(p), nil
}

// merge appends p to the merged data, or writes that data first if p does not continue it.
func (b *walBuffer) merge(p []byte, offset int64) error {
	size := len(b.merged.data)
	if offset != b.merged.offset+int64(size) || size+len(p) > walBufferBytes {
		if err := b.writeMerged(); err != nil {
			return err
		}
		b.merged.offset = offset
	}
	b.merged.data = append(b.merged.data, p...)
	return nil
}

func (b *walBuffer) mergeLatest() error {
	if len(b.latest.data) == 0 {
		return nil
	}
	err := b.merge(b.latest.data, b.latest.offset)
	b.latest.data = b.latest.data[:0]
	return err
}

func (b *walBuffer) writeMerged() error {
	if len(b.merged.data) == 0 {
		return nil
	}
	_, err := b.File.WriteAt(b.merged.data, b.merged.offset)
	b.merged.data = b.merged.data[:0]
	return err
}

func (b *walBuffer) flush() error {
	if err := b.mergeLatest(); err != nil {
		return err
	}
	return b.writeMerged()
}

// Sync also ends buffering, because SQLite may write padding after its last sync.
func (b *walBuffer) Sync(flags vfs.SyncFlag) error {
	b.enabled = false
	if err := b.flush(); err != nil {
		return err
	}
	return b.File.Sync(flags)
}

func (b *walBuffer) ReadAt(p []byte, offset int64) (int, error) {
	if err := b.flush(); err != nil {
		return 0, err
	}
	return b.File.ReadAt(p, offset)
}

func (b *walBuffer) Size() (int64, error) {
	if err := b.flush(); err != nil {
		return 0, err
	}
	return b.File.Size()
}

func (b *walBuffer) Truncate(size int64) error {
	if err := b.flush(); err != nil {
		return err
	}
	return b.File.Truncate(size)
}
