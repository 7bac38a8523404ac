package sqlite

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/gofrs/flock"
	"github.com/ncruces/go-sqlite3"
	"github.com/pressly/goose/v3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/system/durable"
)

// RestoreFile puts a backup in place of a store that no process has open. The
// copy is checked first, and takes the store's name only when it is whole and on
// the disk. A store that is there is refused, or, with force, kept beside it
// under the name that is given back.
func RestoreFile(ctx context.Context, from, to string, force bool, progress func(done, total int)) (kept string, err error) {
	if err := checkBackupFile(from, to); err != nil {
		return "", err
	}
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		return "", unavailable("cannot create the data directory", err)
	}
	lock := flock.New(to + ".lock")
	ok, err := lock.TryLock()
	if err != nil {
		return "", unavailable("cannot lock the store", err)
	}
	if !ok {
		return "", surehook.Errorf(surehook.Conflict, "%s is open in another surehook process; stop that process first", filepath.Base(to))
	}
	defer func() { err = errors.Join(err, lock.Unlock()) }()
	inheritFileOwner(lock.Path())
	taken, err := occupied(to)
	if err != nil {
		return "", err
	}
	if taken && !force {
		return "", surehook.Errorf(surehook.Conflict, "%s already contains a store", filepath.Dir(to))
	}
	partial := to + ".partial" // the lock makes it ours, also one that a crash left
	defer func() {
		if err != nil {
			err = errors.Join(err, removeStore(partial))
		}
	}()
	if err := errors.Join(removeStore(partial), copyBytes(ctx, from, partial, progress)); err != nil {
		return "", err
	}
	if err := checkCopy(ctx, partial); err != nil {
		return "", err
	}
	if err := markRestored(partial, usedKeys(to)); err != nil {
		return "", err
	}
	inheritFileOwner(partial)
	if taken {
		if kept, err = setAside(to); err != nil {
			return "", err
		}
	}
	if err := durable.Rename(partial, to); err != nil {
		return kept, unavailable("cannot rename the restored file", err)
	}
	return kept, nil
}

// checkBackupFile refuses what isn't a single, finished file.
func checkBackupFile(from, to string) error {
	info, err := os.Stat(from)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return surehook.Errorf(surehook.NotFound, "file %s does not exist", from)
	case err != nil:
		return surehook.Errorf(surehook.InvalidRequest, "cannot read the backup").WithCause(err)
	case !info.Mode().IsRegular():
		return surehook.Errorf(surehook.InvalidRequest, "%s isn't a file", from)
	}
	if there, err := os.Stat(to); err == nil && os.SameFile(info, there) {
		return surehook.Errorf(surehook.InvalidRequest, "%s is the current store, not a backup", from)
	}
	if fileSize(from+"-wal") > 0 {
		return surehook.Errorf(surehook.InvalidRequest, "%s-wal exists, so this store is in use or was not closed cleanly; copy it with surehook backup first", filepath.Base(from))
	}
	return nil
}

// occupied tells whether a store, or a part of one, is at path.
func occupied(path string) (bool, error) {
	for _, p := range []string{path, path + "-wal"} {
		if _, err := os.Lstat(p); err == nil {
			return true, nil
		} else if !errors.Is(err, fs.ErrNotExist) {
			return false, unavailable("cannot read the data directory", err)
		}
	}
	return false, nil
}

// removeStore removes a file with what SQLite puts beside it.
func removeStore(path string) error {
	return errors.Join(removeIfThere(path), removeIfThere(path+"-wal"), removeIfThere(path+"-shm"), removeIfThere(path+"-journal"))
}

// copyBytes copies a file; progress counts MiB.
func copyBytes(ctx context.Context, from, to string, progress func(done, total int)) (err error) {
	in, err := os.Open(from)
	if err != nil {
		return surehook.Errorf(surehook.InvalidRequest, "cannot read the backup").WithCause(err)
	}
	defer func() { err = errors.Join(err, in.Close()) }()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return unavailable("cannot write the restored file", err)
	}
	total := int((fileSize(from) + 1<<20 - 1) >> 20)
	for done := 0; err == nil; done++ {
		if progress != nil {
			progress(min(done, total), total)
		}
		if err = ctx.Err(); err == nil {
			_, err = io.CopyN(out, in, 1<<20)
		}
	}
	if errors.Is(err, io.EOF) {
		err = nil
		if progress != nil {
			progress(total, total)
		}
	}
	if err := errors.Join(err, out.Close()); err != nil {
		return unavailable("cannot write the restored file", err)
	}
	return nil
}

// checkCopy tells whether the file is a sound store that this version can open.
func checkCopy(ctx context.Context, path string) error {
	refuse := func(err error) error {
		return surehook.Errorf(surehook.InvalidRequest, "the backup is unusable").WithCause(err)
	}
	c, err := open(path, false, 6<<10, Full)
	if err != nil {
		return refuse(err)
	}
	err = c.guard(quickCheck)
	if err == nil {
		var n int64
		if n, err = c.int64(`SELECT count(*) FROM sqlite_schema WHERE name IN ('goose_db_version', 'events', 'pending', 'counters') AND type = 'table'`); err == nil && n != 4 {
			err = errors.New("it is not a Surehook store")
		}
	}
	if err = errors.Join(err, c.close()); err != nil {
		return refuse(err)
	}
	if err := migrating(path, func(p *goose.Provider) error { return checkSchema(ctx, p, Options{}) }); err != nil {
		return refuse(err)
	}
	if n := fileSize(path + "-wal"); n > 0 {
		return unavailable("cannot finish the restore", fmt.Errorf("%d bytes remain in the write-ahead log", n))
	}
	if err := errors.Join(removeIfThere(path+"-wal"), removeIfThere(path+"-shm")); err != nil {
		return unavailable("cannot write the restored file", err)
	}
	return nil
}

func quickCheck(c *conn) error {
	var verdict string
	if _, err := c.one(`PRAGMA quick_check(1)`, nil, func(r *sqlite3.Stmt) error {
		verdict = r.ColumnText(0)
		return nil
	}); err != nil || verdict != "ok" {
		return errors.Join(fmt.Errorf("the file is damaged (%s)", verdict), err)
	}
	return nil
}

// setAside gives the store that is there another name. Its log goes with it:
// beside another file SQLite would replay it over that one. Both have their new
// names before one loses its old one, so no crash takes them apart.
func setAside(path string) (string, error) {
	kept := path + ".old-" + time.Now().UTC().Format("20060102T150405.000Z")
	var errs []error
	for _, end := range []string{"", "-wal"} {
		if err := durable.LinkOrRename(path+end, kept+end); !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, err)
		}
	}
	dir := filepath.Dir(path)
	if err := errors.Join(append(errs, durable.SyncDir(dir))...); err != nil {
		return "", unavailable("cannot rename the existing store", err)
	}
	if err := errors.Join(removeStore(path), durable.SyncDir(dir)); err != nil {
		return "", unavailable("cannot rename the existing store", err)
	}
	if _, err := os.Stat(kept); errors.Is(err, fs.ErrNotExist) {
		return kept + "-wal", nil // only the log was left
	}
	return kept, nil
}
