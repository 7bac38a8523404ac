package outbox

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sys/unix"
)

// On SQLite, a marker is a shared lock on one byte of the file's directory, which no other program
// uses. Its offset has the table and the time, so that the lock of a frozen process expires.
// It ignores marker.table, because containers see one file under different paths.

func (c *sqliteConn) meet(_ context.Context, _ marker, announce bool) bool {
	if c.directory == nil {
		var err error
		if c.directory, err = os.Open(filepath.Dir(c.file.path)); err != nil {
			return false
		}
	}
	table := xxhash.Sum64String(filepath.Base(c.file.path) + "/" + strings.ToLower(c.cfg.Table.Name))
	now := int64(table>>36)<<34 + time.Now().Unix()
	fd := c.directory.Fd()
	if announce { // a file system without these locks has no markers
		_ = unix.FcntlFlock(fd, unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_RDLCK, Start: now, Len: 1})
		_ = unix.FcntlFlock(fd, unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_UNLCK, Len: now})
	}
	slot := int64(markerSlot.Seconds())
	other := unix.Flock_t{Type: unix.F_WRLCK, Start: now - slot, Len: 2 * slot}
	return unix.FcntlFlock(fd, unix.F_OFD_GETLK, &other) == nil && other.Type != unix.F_UNLCK
}
