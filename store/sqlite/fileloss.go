package sqlite

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/ncruces/go-sqlite3"
)

const fileCheckInterval = 500 * time.Millisecond

// Failed returns a channel that is closed when the store's files are deleted, renamed
// or replaced while it is open. From then on every call fails with the code
// store_unavailable. Close the store and exit.
func (s *Store) Failed() <-chan struct{} { return s.failed }

// Err returns the reason why Failed is closed, or nil if it is not.
func (s *Store) Err() error {
	select {
	case <-s.failed:
		return s.failure
	default:
		return nil
	}
}

// checkFiles fails the store permanently if its files are no longer in place.
func (s *Store) checkFiles() error {
	if err := s.Err(); err != nil {
		return err
	}
	if cause := s.files.check(); cause != nil {
		s.failOnce.Do(func() {
			s.failure = unavailable("the SQLite database was deleted, renamed or replaced while in use", cause)
			s.log.Error("the store has stopped accepting events", "error", s.failure)
			close(s.failed)
		})
	}
	return s.Err()
}

// watchFiles checks an idle store. The writer checks around each transaction.
func (s *Store) watchFiles() {
	for s.checkFiles() == nil {
		select {
		case <-s.closing:
			return
		case <-time.After(fileCheckInterval):
		}
	}
	s.w.jobs <- &job{bare: true, done: make(chan error, 1)} // wakes the writer for rescue
}

// rescue saves the data of a failed store through the files that are still open, and
// closes the connection. It never writes to a replacement file.
func (w *writer) rescue() {
	s := w.s
	if w.rescued || s.Err() == nil {
		return
	}
	w.rescued = true
	suffix := time.Now().UTC().Format("-20060102T150405Z")
	intact := w.c != nil && s.files.overwritten() == nil
	if intact {
		// This completes a database that was renamed or has lost only its log.
		if _, _, err := w.c.WALCheckpoint("main", sqlite3.CHECKPOINT_TRUNCATE); err != nil {
			s.log.Warn("the write-ahead log could not be checkpointed", "error", err)
		}
	}
	// The next start would apply a leftover log to the replacement and corrupt it.
	replaced := s.files.db.moved() != nil || s.files.overwritten() != nil
	if wal := s.files.wal; replaced && wal.moved() == nil && fileSize(wal.path) > 0 {
		aside := wal.path + ".orphaned" + suffix
		if err := os.Rename(wal.path, aside); err != nil {
			s.log.Error("move the old write-ahead log away before restarting", "path", wal.path, "error", err)
		} else {
			s.log.Warn("the old write-ahead log was moved aside", "path", aside)
		}
	}
	if !intact {
		s.log.Error("no recovery file was saved because the old data is no longer readable")
	} else if path, err := w.saveRecoveryFile(suffix); err != nil {
		s.log.Error("the recovery file could not be saved", "path", path, "error", err)
	} else {
		s.log.Error("the data was saved to a recovery file; load it with surehook restore, or delete it", "path", path)
	}
	if w.c != nil {
		w.abandon()
	}
}

// saveRecoveryFile copies the database into its directory, or into the parent if the
// directory is gone, which may also happen during the copy.
func (w *writer) saveRecoveryFile(suffix string) (string, error) {
	dir, name := filepath.Split(w.s.files.db.path + ".recovered" + suffix)
	path := filepath.Join(dir, name)
	err := w.copyDatabase(path)
	if _, missing := os.Stat(dir); missing != nil {
		path = filepath.Join(dir, "..", name)
		err = w.copyDatabase(path)
	}
	return path, err
}

func (w *writer) copyDatabase(path string) error {
	info, err := w.s.files.db.file.Stat()
	if err != nil {
		return err
	}
	if free, ok := diskFree(filepath.Dir(path)); ok && free < info.Size()+reserveSize {
		return errors.New("not enough free disk space")
	}
	defer func() { _ = w.c.Exec(`ROLLBACK`) }() // ends the snapshot, if one was taken
	return publishWhole(path, func(partial string) error { return copySnapshot(context.Background(), w.c, partial, nil) })
}

// abandon closes the connection without the final checkpoint, after which SQLite
// would delete the -wal and -shm files by name.
func (w *writer) abandon() {
	_, _ = w.c.Config(sqlite3.DBCONFIG_NO_CKPT_ON_CLOSE, true) // fails only for an unknown option
	_ = w.shut()                                               // the connection is unusable either way
}
