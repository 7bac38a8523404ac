package sqlite

import (
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/ncruces/go-sqlite3"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/move"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/storetest"
)

// tooLarge is an expression that no connection has the memory for.
const tooLarge = `length(zeroblob(900000000) || 'x')`

func TestRunningOutOfMemoryFailsOnlyThatOperation(t *testing.T) {
	s := openFile(t, migratedFile(t), Options{FreeFloor: -1})
	exhaust := func(c *conn) error {
		_, err := c.int64(`SELECT ` + tooLarge)
		return err
	}
	undone := func(c *conn) error {
		_, err := c.exec(`DELETE FROM endpoints`)
		return errors.Join(err, exhaust(c))
	}
	epoch := s.Lease().Epoch
	for name, operation := range map[string]func() error{
		"read":   func() error { return s.read(t.Context(), exhaust) },
		"write":  func() error { return s.write(1, undone) },
		"change": func() error { return s.change(undone) },
		"bare":   func() error { return s.bare(exhaust) },
		"exec": func() error {
			return s.Tx(t.Context(), func(tx *Tx) error {
				_, _ = tx.Exec(`SELECT ` + tooLarge) // the transaction must fail even so
				return nil
			})
		},
		"query": func() error {
			return s.Tx(t.Context(), func(tx *Tx) (err error) {
				for _, failure := range tx.Query(`SELECT ` + tooLarge) {
					err = failure
				}
				return err
			})
		},
	} {
		for i := range maxReaders {
			if err := operation(); !errors.Is(err, errOutOfMemory) {
				t.Fatalf("%s: got %v, want an error about memory", name, err)
			}
			if _, err := add(t, s, fmt.Sprint(name, i), 10, false); err != nil {
				t.Fatalf("after a failed %s: got %v, want the store to work", name, err)
			}
		}
	}
	if got := s.Lease().Epoch; got != epoch {
		t.Errorf("the epoch is %d, want %d, so that running deliveries are not repeated", got, epoch)
	}
	whole(t, s)
}

func TestFileThatExhaustsMemoryIsRefused(t *testing.T) {
	for name, damage := range map[string]string{
		"in the check": `PRAGMA ignore_check_constraints = ON; CREATE TABLE other (a CHECK (a < ` + tooLarge + `)); INSERT INTO other VALUES (1)`,
		"in a migration": `DELETE FROM goose_db_version WHERE version_id > 0; ALTER TABLE goose_db_version DROP COLUMN version_id;
			PRAGMA writable_schema = ON;
			UPDATE sqlite_schema SET sql = 'CREATE TABLE goose_db_version (id INTEGER PRIMARY KEY, is_applied, tstamp, version_id AS (` +
			`length(zeroblob(900000000) || id)))' WHERE name = 'goose_db_version'`,
	} {
		path := migratedFile(t)
		c, err := sqlite3.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(c.Exec(damage), c.Close()); err != nil {
			t.Fatal(err)
		}
		if _, err := RestoreFile(t.Context(), path, tempFile(t), false, nil); !errors.Is(err, errOutOfMemory) {
			t.Errorf("%s: restoring got %v, want an error about memory", name, err)
		}
		if _, err := Open(t.Context(), path, Options{FreeFloor: -1}); !errors.Is(err, errOutOfMemory) {
			t.Errorf("%s: opening got %v, want an error about memory", name, err)
		}
		if err := migrate(t.Context(), path, Options{}); name == "in a migration" && !errors.Is(err, errOutOfMemory) {
			t.Errorf("migrating got %v, want an error about memory", err)
		}
	}
}

func TestLargestEventsCanBeClaimedAndMoved(t *testing.T) {
	testkit.Slow(t)
	testkit.SkipUnderRace(t, "it has no concurrency, and needs much memory")
	const largest = 64 << 20
	path := migratedFile(t)
	s := openFile(t, path, Options{FreeFloor: -1, Sync: Normal})
	ep, err := s.Endpoint(t.Context(), "whk_1")
	if err != nil {
		t.Fatal(err)
	}
	raw := noise(largest)
	compressible := base64.StdEncoding.AppendEncode(make([]byte, largest/4), raw[:largest*9/16])
	events := [][]byte{raw, raw, raw, compressible[:50<<20], compressible, compressible}
	for i, data := range events {
		appendData(t, s, fmt.Sprint("large", i), data, storage.Target{EndpointKey: ep.Key})
	}
	if claimed, err := storetest.ClaimOldest(t.Context(), s, ep.Key, 100, largest+largest/2); err != nil || len(claimed.Rows) != 2 {
		t.Errorf("got %d deliveries and %v, want 2", len(claimed.Rows), err)
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	source, err := OpenSource(t.Context(), path, Options{FreeFloor: -1})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = source.Close() }()
	table := move.Tables[slices.IndexFunc(move.Tables, func(table move.Table) bool { return table.Name == "events" })]
	if rows, _, err := source.Read(t.Context(), table, nil, 100, 8*largest); err != nil || len(rows) != len(events) {
		t.Errorf("the move read %d events and got %v, want %d", len(rows), err, len(events))
	}
}
