package sqlite

import (
	"context"
	"errors"
	"fmt"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook/store/internal/admin"
)

// A backup, and a file that was restored from one, has the counter "restored". Opening the
// file replaces that mark with a pause.
const (
	setRestoredMark = `INSERT OR REPLACE INTO counters (name, value) SELECT 'restored', value FROM counters WHERE name = 'epoch';
		UPDATE counters SET value = max(value, %d) + %d WHERE name = 'key'`

	// restoredKeyGap is the number of keys that a copy leaves to the store that it was taken of,
	// whose later events can then be carried over with their keys.
	restoredKeyGap = 1 << 32

	// advanceEpoch keeps the mark equal to the epoch. If they differ, a release that does not know
	// the mark has run on the file since, and opening it is an upgrade instead of a restore.
	advanceEpoch = `DELETE FROM counters WHERE name = 'restored' AND value <> (SELECT value FROM counters WHERE name = 'epoch');
		UPDATE counters SET value = value + 1 WHERE name IN ('epoch', 'restored')`
)

// markRestored marks a copy that no process has open. It accepts a damaged copy without
// the mark, because a damaged store may need a backup most, and cannot be opened anyway.
// The copy gives out only keys above usedKeys.
func markRestored(path string, usedKeys int64) error {
	c, err := sqlite3.Open("file:" + escapeURI(path))
	if err == nil {
		err = errors.Join(c.Exec(`BEGIN; `+fmt.Sprintf(setRestoredMark, usedKeys, restoredKeyGap)+`; COMMIT`), c.Close())
	}
	if err != nil && !errors.Is(err, sqlite3.CORRUPT) {
		return unavailable("cannot mark the copy as a backup", err)
	}
	return nil
}

// usedKeys returns a key above all that a store has given out, or 0 if the store is missing or damaged.
func usedKeys(path string) int64 {
	c, err := open(path, true, 1<<10, Full)
	if err != nil {
		return 0
	}
	defer func() { _ = c.close() }() // it was only read
	var key int64
	_ = c.guard(func(c *conn) (err error) {
		key, err = c.int64(`SELECT value FROM counters WHERE name = 'key'`)
		return err
	})
	return key
}

// pauseIfRestored replaces the mark with a pause.
func (s *Store) pauseIfRestored(ctx context.Context) error {
	var marks int64
	err := s.read(ctx, func(c *conn) (err error) {
		marks, err = c.int64(`SELECT count(*) FROM counters WHERE name = 'restored'`)
		return err
	})
	if err != nil || marks == 0 {
		return err
	}
	return s.change(func(c *conn) error {
		if _, err := c.exec(`DELETE FROM counters WHERE name = 'restored'`); err != nil {
			return err
		}
		return admin.PauseRestored(s.adminTx(c))
	})
}
