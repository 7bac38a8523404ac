package app

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

const testPassword = "hunter2-of-the-database"

func newServerConfig(t *testing.T) config.Config {
	cfg := config.Default()
	cfg.Listen, cfg.Data, cfg.MasterKey, cfg.DatabaseReserve = "127.0.0.1:0", t.TempDir(), strings.Repeat("07", 32), false
	return cfg
}

// databaseWithPassword returns a new database. The test server ignores the password.
func databaseWithPassword(t *testing.T) string {
	dsn := pgserver.Database(t)
	if strings.Contains(dsn, "?") {
		return dsn + "&password=" + testPassword
	}
	return dsn + "?password=" + testPassword
}

func startAndStop(t *testing.T, cfg config.Config) error {
	a, err := Start(t.Context(), cfg, Options{Log: io.Discard})
	if err != nil {
		return err
	}
	return a.Stop(t.Context())
}

// requireRefusal expects the start to fail with some advice, without creating a store.
func requireRefusal(t *testing.T, cfg config.Config, advice ...string) {
	t.Helper()
	existed := requireStore(t.Context(), cfg) == nil
	err := startAndStop(t, cfg)
	for _, want := range append(advice, "--data") {
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), testPassword) {
			t.Fatalf("the start returned %v, want a refusal with %q and without the password", err, want)
		}
	}
	if !existed && requireStore(t.Context(), cfg) == nil {
		t.Fatal("the refused start created a store")
	}
}

// eachRelease runs a test with the data directory as this release leaves it, and as earlier ones do.
func eachRelease(t *testing.T, test func(t *testing.T, run func(config.Config))) {
	for name, recorded := range map[string]bool{"this release": true, "earlier release": false} {
		t.Run(name, func(t *testing.T) {
			test(t, func(cfg config.Config) {
				t.Helper()
				requireNoError(t, startAndStop(t, cfg))
				if !recorded {
					requireNoError(t, os.Remove(filepath.Join(cfg.Data, lastStoreFile)))
				}
			})
		})
	}
}

func TestAServerChangesFromSQLiteToPostgreSQLOnlyByAMove(t *testing.T) {
	eachRelease(t, func(t *testing.T, run func(config.Config)) {
		onSQLite := newServerConfig(t)
		run(onSQLite)
		cfg := onSQLite
		cfg.Database = databaseWithPassword(t)
		requireRefusal(t, cfg, "surehook migrate-store")

		// A move that fails, because the server still runs, leaves an empty schema.
		running, err := Start(t.Context(), onSQLite, Options{Log: io.Discard})
		requireNoError(t, err)
		if _, err := Move(t.Context(), cfg, "", nil); err == nil {
			t.Fatal("the store of a running server was moved")
		}
		requireNoError(t, running.Stop(t.Context()))
		requireRefusal(t, cfg, "surehook migrate-store")

		_, err = Move(t.Context(), cfg, "", nil)
		requireNoError(t, err)
		mistyped := cfg
		mistyped.DatabaseSchema = "surehok"
		requireRefusal(t, mistyped, "correct the database or schema")
		run(cfg)

		_, err = Abandon(t.Context(), onSQLite, "")
		requireNoError(t, err)
		run(onSQLite)
	})
}

func TestANodeOnPostgreSQLDoesNotChangeToAnEmptyStore(t *testing.T) {
	eachRelease(t, func(t *testing.T, run func(config.Config)) {
		cfg := newServerConfig(t)
		cfg.Database = databaseWithPassword(t)
		run(cfg)
		if name, _ := os.ReadFile(filepath.Join(cfg.Data, lastStoreFile)); strings.Contains(string(name), testPassword) {
			t.Errorf("the data directory has the password: %s", name)
		}
		unset, otherSchema, otherDatabase := cfg, cfg, cfg
		unset.Database = ""
		otherSchema.DatabaseSchema = "surehok"
		otherDatabase.Database = databaseWithPassword(t)
		requireRefusal(t, unset, "set SUREHOOK_DATABASE")
		requireRefusal(t, otherSchema, "schema surehok", "correct SUREHOOK_DATABASE")
		requireRefusal(t, otherDatabase, "correct SUREHOOK_DATABASE")
		run(cfg)

		// A new directory can create a store. The old one can then join it, as after a restore elsewhere.
		fresh := otherDatabase
		fresh.Data = t.TempDir()
		run(fresh)
		run(otherDatabase)
	})
}

func TestAServerDoesNotReplaceAMissingSQLiteFile(t *testing.T) {
	cfg := newServerConfig(t)
	requireNoError(t, startAndStop(t, cfg))
	path, aside := filepath.Join(cfg.Data, StoreFile), filepath.Join(t.TempDir(), StoreFile)
	requireNoError(t, os.Rename(path, aside))
	requireRefusal(t, cfg, "surehook restore")
	requireNoError(t, os.WriteFile(path, nil, 0o600))
	requireRefusal(t, cfg, "surehook restore")
	requireNoError(t, os.Rename(aside, path))
	requireNoError(t, startAndStop(t, cfg))
}

func TestAFailedFirstStartCanBeRepeated(t *testing.T) {
	for name, database := range map[string]func(*testing.T) string{"sqlite": func(*testing.T) string { return "" }, "postgres": databaseWithPassword} {
		t.Run(name, func(t *testing.T) {
			cfg := newServerConfig(t)
			cfg.Database = database(t)
			broken := cfg
			broken.MasterKey, broken.MasterKeyFile = "", filepath.Join(cfg.Data, "missing.key")
			if err := startAndStop(t, broken); err == nil {
				t.Fatal("the server started without its master key")
			}
			requireNoError(t, startAndStop(t, cfg))
		})
	}
}
