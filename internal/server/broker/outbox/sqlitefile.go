package outbox

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/surehook/surehook/internal/source"
)

const (
	// quietAfter allows for a commit that becomes visible some time after its last write,
	// and for coarse modification times.
	quietAfter = 2 * time.Second
	// pollQuietEvery bounds the delay if a change has been missed nevertheless.
	pollQuietEvery = 30 * time.Second
)

// sqliteFile watches an application's database from the outside.
type sqliteFile struct {
	link     string // as in the URL
	path     string // without symbolic links, because the log lies next to the real file
	identity fs.FileInfo

	version   [2]fileVersion // of the database and its write-ahead log
	changedAt time.Time
	polledAt  time.Time
}

// fileVersion is zero for a missing or empty file, because each opening creates an empty log.
type fileVersion struct{ size, modified int64 }

func findSQLiteFile(link string) (*sqliteFile, error) {
	f := &sqliteFile{link: link}
	var err error
	if f.identity, err = f.stat(); err != nil {
		return nil, err
	}
	if f.path, err = filepath.EvalSymlinks(link); err != nil {
		return nil, err
	}
	if err := f.verify(); err != nil {
		return nil, err
	}
	if err := checkWritable(filepath.Dir(f.path)); err != nil {
		return nil, f.notWritable(err)
	}
	return f, nil
}

func (f *sqliteFile) stat() (fs.FileInfo, error) {
	info, err := os.Stat(f.link)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, source.WithReason(source.ReasonNotFound, fmt.Errorf(
			"the file %s does not exist; run the application's migrations, or correct the source's URL, whose path is absolute even after three slashes. "+
				"Surehook must run on the file's host", f.link))
	case err != nil:
		return nil, f.notWritable(err)
	case !info.Mode().IsRegular():
		return nil, source.WithReason(source.ReasonSetup, fmt.Errorf("%s is not a file; correct the source's URL", f.link))
	}
	return info, nil
}

// verify returns an error if the file has been replaced, or must not be opened.
func (f *sqliteFile) verify() error {
	info, err := f.stat()
	if err != nil {
		return err
	}
	if !os.SameFile(info, f.identity) {
		return fmt.Errorf("the file %s has been replaced, and will be opened again", f.link)
	}
	if owner, other := otherFileOwner(info); other {
		return source.WithReason(source.ReasonPermission, fmt.Errorf(
			"the file %s belongs to user %d; run Surehook as that user, or its -wal and -shm files would lock the application out", f.link, owner))
	}
	return nil
}

func (f *sqliteFile) notWritable(cause error) error {
	return source.WithReason(source.ReasonPermission, fmt.Errorf(
		"%w; Surehook must be able to write %s and its directory. In a container, mount the directory. Under systemd, add it to ReadWritePaths, and below /home also set ProtectHome=read-only", cause, f.link))
}

// copyModeToLog gives the log's files the permissions of the database, as SQLite's C library
// does. The driver applies only the umask, which could reveal the data or lock out a group.
func (f *sqliteFile) copyModeToLog() {
	database, err := os.Stat(f.path)
	if err != nil {
		return
	}
	for _, path := range []string{f.path + "-wal", f.path + "-shm"} {
		if info, err := os.Lstat(path); err == nil && info.Mode().IsRegular() && info.Mode() != database.Mode() {
			_ = os.Chmod(path, database.Mode().Perm()) // another user's file is not ours to correct
		}
	}
}

// quiet reports whether a poll can be left out. If it returns false, the caller polls.
func (f *sqliteFile) quiet() bool {
	now := time.Now()
	if version := [2]fileVersion{versionOf(f.link), versionOf(f.path + "-wal")}; version != f.version {
		f.version = version
		f.changedAt = now
	}
	if f.polledAt.Sub(f.changedAt) >= quietAfter && now.Sub(f.polledAt) < pollQuietEvery {
		return true
	}
	f.polledAt = now
	return false
}

func versionOf(path string) fileVersion {
	info, err := os.Stat(path)
	if err != nil || info.Size() == 0 {
		return fileVersion{}
	}
	return fileVersion{size: info.Size(), modified: info.ModTime().UnixNano()}
}
