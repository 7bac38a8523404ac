package sqlite

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/gofrs/flock"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/system/durable"
)

// A backup rebuilds the database if at least this much of it is free. Otherwise it
// copies the pages, which is faster.
const (
	rebuildFromBytes    = 1 << 20
	rebuildFromFraction = 20
)

// pageUsage counts the pages of a database.
type pageUsage struct {
	total, free int64
	size        int64 // of one page
}

func (c *conn) pageUsage() (u pageUsage, err error) {
	if u.total, err = c.int64(`PRAGMA page_count`); err != nil {
		return u, err
	}
	if u.free, err = c.int64(`PRAGMA freelist_count`); err != nil {
		return u, err
	}
	u.size, err = c.int64(`PRAGMA page_size`)
	return u, err
}

func (s *Store) pageUsage(ctx context.Context) (u pageUsage, err error) {
	err = s.read(ctx, func(c *conn) error {
		u, err = c.pageUsage()
		return err
	})
	return u, err
}

func (u pageUsage) freeBytes() int64 { return u.free * u.size }

func (u pageUsage) worthRebuilding() bool {
	return u.freeBytes() >= rebuildFromBytes && u.free >= u.total/rebuildFromFraction
}

// rebuildInto writes one snapshot of the database, without free pages, to an empty file.
func rebuildInto(ctx context.Context, c *conn, path string) error {
	defer c.SetInterrupt(c.SetInterrupt(ctx))
	_, err := c.exec(`VACUUM INTO ?`, "file:"+escapeURI(path))
	if ctx.Err() != nil {
		return unavailable("copying the database was cancelled", ctx.Err())
	}
	return wrap(err)
}

// CompactFile returns the free space in a store's file to the file system. No process
// may have the store open. The disk needs room for a copy of the data that is in use.
// The file is replaced atomically, so an error or a crash leaves it as it was.
func CompactFile(ctx context.Context, path string) (err error) {
	if err := requireFile(path); err != nil {
		return err
	}
	lock := flock.New(path + ".lock")
	locked, err := lock.TryLock()
	if err != nil {
		return unavailable("cannot lock the store", err)
	}
	if !locked {
		return surehook.Errorf(surehook.Conflict, "%s is open in another surehook process; stop that process first", filepath.Base(path))
	}
	defer func() { err = errors.Join(err, lock.Unlock()) }()
	inheritFileOwner(lock.Path())
	if path, err = filepath.EvalSymlinks(path); err != nil {
		return unavailable("cannot find the store's file", err)
	}
	partial := path + ".partial"
	defer func() { err = errors.Join(err, removeStore(partial)) }()
	if err := writeCompacted(ctx, path, partial); err != nil {
		return err
	}
	// Closing the last connection removes the log. One that remains belongs to a reader,
	// and would be replayed over the new file.
	if _, err := os.Stat(path + "-wal"); err == nil {
		return surehook.Errorf(surehook.Conflict, "another program is reading %s; try again when it has finished", filepath.Base(path))
	}
	inheritFileOwner(partial)
	if err := durable.Rename(partial, path); err != nil {
		return unavailable("cannot replace the store's file", err)
	}
	return nil
}

// writeCompacted writes a checked copy of the store to a new file.
func writeCompacted(ctx context.Context, from, to string) (err error) {
	if err := removeStore(to); err != nil {
		return unavailable("cannot remove an earlier copy", err)
	}
	if err := os.WriteFile(to, nil, 0o600); err != nil {
		return unavailable("cannot create the compacted file", err)
	}
	c, err := open(from, false, 6<<10, Full)
	if err != nil {
		return wrap(err)
	}
	defer func() { err = errors.Join(err, c.close()) }()
	usage, err := c.pageUsage()
	if err != nil {
		return wrap(err)
	}
	needed := (usage.total - usage.free) * usage.size
	if free, known := diskFree(filepath.Dir(to)); known && free < needed {
		return surehook.Errorf(surehook.Unavailable, "compacting needs %d MiB of free space, but the disk has %d MiB; "+
			"back up to another disk, remove the store, and restore it", needed>>20+1, free>>20)
	}
	if err := c.guard(func(c *conn) error { return rebuildInto(ctx, c, to) }); err != nil {
		return wrap(err)
	}
	return checkCopy(ctx, to)
}
