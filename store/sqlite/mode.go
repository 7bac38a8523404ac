package sqlite

import (
	"errors"
	"io/fs"
	"os"
)

// createPrivate creates the database file if needed and restricts it to its owner.
func (s *Store) createPrivate() error {
	f, err := os.OpenFile(s.path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	s.restrict(s.path)
	return f.Close()
}

// restrictLog restricts the write-ahead log, which also holds events, and its index.
func (s *Store) restrictLog() {
	s.restrict(s.path + "-wal")
	s.restrict(s.path + "-shm")
}

// restrict sets mode 0600 where it can. On a container's volume the file may belong
// to another user and be writable through its group, or modes may be fixed by the mount.
func (s *Store) restrict(path string) {
	if err := os.Chmod(path, 0o600); err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.log.Warn("cannot restrict a store file to its owner; its permissions are unchanged", "error", err)
	}
}
