package app

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/secret/seal"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/postgres"
	"github.com/surehook/surehook/store/sqlite"
)

// openOptions has the options of openStore that are not settings.
type openOptions struct {
	onBatch     func(jobs int, took time.Duration, err error) // may be nil
	noMigration bool
}

// openStore opens what the configuration names: a PostgreSQL database, or else
// the file in the data directory.
func openStore(ctx context.Context, cfg config.Config, log *slog.Logger, opt openOptions) (storage.Store, error) {
	batch := opt.onBatch
	if batch == nil {
		batch = func(int, time.Duration, error) {}
	}
	if cfg.Database == "" {
		if err := checkRecoveryFiles(cfg.Data, log); err != nil {
			return nil, err
		}
	}
	if err := checkNotCreated(ctx, cfg); err != nil {
		return nil, err
	}
	if cfg.Database != "" {
		return postgres.Open(ctx, cfg.Database, postgres.Options{Schema: cfg.DatabaseSchema, MaxConns: cfg.DatabaseConns, ListenDSN: cfg.DatabaseListen,
			Lease: cfg.DatabaseLease, Dir: cfg.Data, APIOnly: !cfg.Deliver, Reserve: cfg.DatabaseReserve, Logger: log,
			NoMigration: opt.noMigration, OnBatch: func(b postgres.BatchStats) { batch(b.Jobs, b.Duration, b.Err) }})
	}
	sync := sqlite.Full
	if cfg.Sync == "normal" {
		sync = sqlite.Normal
	}
	store, err := sqlite.Open(ctx, filepath.Join(cfg.Data, StoreFile), sqlite.Options{Sync: sync, Logger: log,
		NoMigration: opt.noMigration, OnBatch: func(b sqlite.BatchStats) { batch(b.Jobs, b.Duration, b.Err) }})
	switch {
	case errors.Is(err, fs.ErrPermission) || errors.Is(err, syscall.EROFS):
		return nil, fmt.Errorf("the data directory %s is not writable; check the owner and permissions of the directory and its files, or choose another with --data: %w", cfg.Data, err)
	case err != nil:
		return nil, err
	}
	return store, nil
}

// masterKeys finds the keys that seal secrets: given, in a file, or made. used
// tells whether the store holds secrets already: a new key could open none.
func masterKeys(cfg config.Config, used bool, notice func(string)) ([][]byte, error) {
	switch {
	case cfg.MasterKey != "":
		keys, err := seal.ParseKeys(cfg.MasterKey)
		if err != nil {
			return nil, fmt.Errorf("SUREHOOK_MASTER_KEY: %w", err)
		}
		return keys, nil
	case cfg.MasterKeyFile != "":
		warnAboutKeyMode(cfg.MasterKeyFile, notice)
		return seal.ReadKeys(cfg.MasterKeyFile)
	}
	if err := os.MkdirAll(cfg.Data, 0o700); err != nil {
		return nil, fmt.Errorf("cannot create the data directory: %w", err)
	}
	path := filepath.Join(cfg.Data, KeyFile)
	if missing(path) && used {
		return nil, fmt.Errorf("the store has data, but %s has no %s: restore that file, or set --master-key-file or SUREHOOK_MASTER_KEY; "+
			"a new key could not decrypt the existing secrets", cfg.Data, KeyFile)
	}
	warnAboutKeyMode(path, notice)
	keys, created, err := seal.LoadOrCreate(path, rand.Reader)
	if created && notice != nil {
		notice("Created a master key in " + path + ". It encrypts the signing secrets: keep a copy separate from the data, and use the same key on every node.")
	}
	return keys, err
}

func warnAboutKeyMode(path string, notice func(string)) {
	if warning := seal.ModeWarning(path); warning != "" && notice != nil {
		notice("warning: " + warning)
	}
}

// inUse tells whether an engine has run on the store before.
func inUse(ctx context.Context, s storage.Store) (bool, error) {
	_, err := s.Setting(ctx, seal.CheckSetting)
	if surehook.CodeOf(err) == surehook.NotFound {
		return false, nil
	}
	return err == nil, err
}

func missing(path string) bool {
	_, err := os.Stat(path)
	return errors.Is(err, fs.ErrNotExist)
}
