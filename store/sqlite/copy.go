package sqlite

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/move"
)

// BackupFile copies a store's file that another process may have open and be
// writing to: the copy is as of one moment, that of the call. The target
// appears whole or not at all. Store.Backup does the same from inside.
//
// It refuses a file that has been moved to another store.
//
// Deliveries go on meanwhile; the server's write-ahead log can't be cut back
// until the copy is done.
func BackupFile(ctx context.Context, from, to string, progress func(done, total int)) error {
	if err := requireFile(from); err != nil {
		return err
	}
	return publishWhole(to, func(partial string) error {
		c, err := open(from, true, 4<<10, Full)
		// If the server is stopped, this reader has created both files, and cannot remove them.
		inheritFileOwner(from + "-wal")
		inheritFileOwner(from + "-shm")
		if err != nil {
			return wrap(err)
		}
		if err := c.guard(refuseMovedFile); err != nil {
			return closing(c, err)
		}
		return errors.Join(copySnapshot(ctx, c, partial, progress), c.close())
	})
}

// refuseMovedFile keeps a scheduled backup from succeeding on a file that no server uses.
// It accepts a file whose settings cannot be read, because a damaged store may need a backup most.
func refuseMovedFile(c *conn) error {
	if marks, _ := c.int64(`SELECT count(*) FROM settings WHERE name = ?`, move.Setting); marks == 0 {
		return nil
	}
	return surehook.Errorf(surehook.Conflict, "this store was moved to PostgreSQL, or is being moved, so it gets no new data; back up that database with pg_dump instead")
}

// requireFile distinguishes a missing store from one that this user cannot reach.
func requireFile(path string) error {
	_, err := os.Stat(path)
	if errors.Is(err, fs.ErrPermission) {
		return surehook.Errorf(surehook.InvalidRequest, "permission denied for %s; run the command as the server's user", path).WithCause(err)
	}
	if err != nil {
		return surehook.Errorf(surehook.NotFound, "there is no store in %s", filepath.Dir(path)).WithCause(err)
	}
	return nil
}

// copySnapshot copies within one read transaction: without it, each write of
// the other process would make the copy start over.
func copySnapshot(ctx context.Context, c *conn, path string, progress func(done, total int)) error {
	return wrap(c.guard(func(c *conn) error { return copyOrRebuild(ctx, c, path, progress) }))
}

func copyOrRebuild(ctx context.Context, c *conn, path string, progress func(done, total int)) error {
	usage, err := c.pageUsage()
	if err != nil {
		return wrap(fmt.Errorf("reading the store: %w", err))
	}
	if usage.worthRebuilding() {
		return rebuildWithProgress(ctx, c, path, int(usage.total-usage.free), progress)
	}
	if err := c.Exec(`BEGIN`); err != nil {
		return wrap(err)
	}
	if _, err := c.int64(`SELECT count(*) FROM sqlite_schema`); err != nil { // takes the snapshot
		return wrap(fmt.Errorf("reading the store: %w", err))
	}
	b, err := c.BackupInit("main", "file:"+escapeURI(path))
	if err != nil {
		return wrap(err)
	}
	err = stepAll(ctx, b, progress)
	return wrap(errors.Join(err, b.Close()))
}

// rebuildWithProgress reports only the start and the end, because a rebuild has no steps.
func rebuildWithProgress(ctx context.Context, c *conn, path string, pages int, progress func(done, total int)) error {
	if progress == nil {
		progress = func(int, int) {}
	}
	progress(0, pages)
	if err := rebuildInto(ctx, c, path); err != nil {
		return err
	}
	progress(pages, pages)
	return nil
}

func stepAll(ctx context.Context, b *sqlite3.Backup, progress func(done, total int)) error {
	for {
		if err := ctx.Err(); err != nil {
			return unavailable("the backup was cancelled", err)
		}
		done, err := b.Step(backupStep)
		if err != nil {
			return err
		}
		if progress != nil {
			progress(b.PageCount()-b.Remaining(), b.PageCount())
		}
		if done {
			return nil
		}
	}
}
