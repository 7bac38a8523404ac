package enginetest

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
	"github.com/surehook/surehook/store/postgres"
	"github.com/surehook/surehook/store/sqlite"
)

// EachStore runs test with an empty DSN, meaning SQLite, and then with that of
// a new PostgreSQL database.
func EachStore(t *testing.T, test func(t *testing.T, dsn string)) {
	t.Run("SQLite", func(t *testing.T) {
		if !testkit.Full() {
			testkit.SkipUnderRace(t, "the PostgreSQL variant covers the same code above the store, and many tests use only SQLite")
		}
		test(t, "")
	})
	t.Run("PostgreSQL", func(t *testing.T) { test(t, Database(t)) })
}

// OneStore is EachStore for a test of a form, a response or a command's output, whose result
// does not depend on a store's SQL. Only a full run repeats it on PostgreSQL.
func OneStore(t *testing.T, test func(t *testing.T, dsn string)) {
	if testkit.Full() {
		EachStore(t, test)
		return
	}
	t.Run("SQLite", func(t *testing.T) { test(t, "") })
}

// Database returns the DSN of a new PostgreSQL database with the current schema.
func Database(t testing.TB) string {
	t.Helper()
	return pgserver.Copy(t, "migrated", func(dsn string) error {
		s, err := postgres.Open(t.Context(), dsn, postgres.Options{})
		if err != nil {
			return err
		}
		return s.Close()
	})
}

// Open opens the PostgreSQL store at dsn, or a new SQLite store if dsn is empty.
func Open(t testing.TB, dsn string) storage.Store {
	t.Helper()
	if dsn == "" {
		return SQLite(t)
	}
	return Postgres(t, dsn)
}

var migrated = testkit.FileTemplate{Create: func(path string) error {
	s, err := sqlite.Open(context.Background(), path, sqlite.Options{FreeFloor: -1})
	if err != nil {
		return err
	}
	return s.Close()
}}

// MigratedFile creates an empty SQLite store in dir and returns its path. Copying a
// template takes a fraction of the time that the migrations take.
func MigratedFile(t testing.TB, dir string) string {
	t.Helper()
	path := migrated.CopyTo(t, filepath.Join(dir, "surehook.db"))
	if err := sparseFile(path+".reserve", reserveSize); err != nil {
		t.Fatal(err)
	}
	return path
}

// reserveSize is the size of the file with which a store reserves disk space. Writing
// it is most of the cost of opening a store, which keeps an existing file of this size.
const reserveSize = 16 << 20

func sparseFile(path string, size int64) error {
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		return err
	}
	return os.Truncate(path, size)
}

// SQLite opens a new store in a temporary directory.
func SQLite(t testing.TB) *sqlite.Store {
	t.Helper()
	s, err := sqlite.Open(t.Context(), MigratedFile(t, t.TempDir()), sqlite.Options{})
	if err != nil {
		t.Fatal(err)
	}
	closeOnCleanup(t, s)
	return s
}

// Postgres opens the store at dsn.
func Postgres(t testing.TB, dsn string) *postgres.Store {
	t.Helper()
	s, err := postgres.Open(t.Context(), dsn, postgres.Options{})
	if err != nil {
		t.Fatal(err)
	}
	closeOnCleanup(t, s)
	return s
}

func closeOnCleanup(t testing.TB, store io.Closer) {
	t.Cleanup(func() {
		if err := store.Close(); err != nil {
			t.Error(err)
		}
	})
}
