package app

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/service/access"
	"github.com/surehook/surehook/store/postgres"
)

// RecoverAdminKey adds an admin key to an existing store. A server on SQLite must
// be stopped; nodes on PostgreSQL may keep running.
func RecoverAdminKey(ctx context.Context, cfg config.Config) (id, token string, err error) {
	store, err := openExisting(ctx, cfg, openOptions{})
	if err != nil {
		return "", "", err
	}
	defer func() { _ = store.Close() }() // a committed key must be shown even if this fails
	return access.IssueAdminKey(ctx, store)
}

// openExisting opens a store for a command, and never creates one.
func openExisting(ctx context.Context, cfg config.Config, opt openOptions) (storage.Store, error) {
	if err := requireStore(ctx, cfg); err != nil {
		return nil, err
	}
	if cfg.Database != "" {
		cfg.Deliver, cfg.Data = false, "" // take neither endpoints nor a node's directory
	}
	return openStore(ctx, cfg, slog.New(slog.DiscardHandler), opt)
}

// requireStore fails where opening the store would create it.
func requireStore(ctx context.Context, cfg config.Config) error {
	if cfg.Database == "" {
		return requireFile(filepath.Join(cfg.Data, StoreFile))
	}
	opt := postgres.Options{Schema: cfg.DatabaseSchema}
	if found, err := postgres.Exists(ctx, cfg.Database, opt); err != nil || found {
		return err
	}
	address, err := postgres.Address(cfg.Database, opt)
	if err != nil {
		return err
	}
	return surehook.Errorf(surehook.NotFound, "there is no store in %s", address)
}

func requireFile(path string) error {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) || err == nil && info.Size() == 0 {
		return surehook.Errorf(surehook.NotFound, "there is no store in %s", filepath.Dir(path))
	}
	return err
}
