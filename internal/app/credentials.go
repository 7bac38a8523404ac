package app

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"path/filepath"

	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/secret/credential"
	"github.com/surehook/surehook/internal/core/secret/seal"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/sqlite"
)

// sealCredentials encrypts the credentials that an older release stored in clear
// text. It leaves the work to the servers if the keys are not the store's.
func sealCredentials(ctx context.Context, store storage.Settings, credentials *credential.Store, keys *seal.Keyring) error {
	err := keys.Check(ctx, store, false)
	if err == nil {
		credentials.SetKeys(keys)
		_, err = credentials.SealExisting(ctx)
	}
	if errors.Is(err, seal.ErrOtherKey) {
		return nil
	}
	return err
}

// sealBeforeMove keeps clear-text credentials out of the target database when the
// master key is available. A move does not require the key: without it, the first
// server on the target seals them. Problems with the file are left to the move,
// which reports them by table and row.
func sealBeforeMove(ctx context.Context, cfg config.Config, path string) {
	keys, err := currentKeys(cfg, cmp.Or(cfg.MasterKeyFile, filepath.Join(filepath.Dir(path), KeyFile)))
	if err != nil || missing(path) {
		return
	}
	ring, err := seal.NewKeyring(rand.Reader, keys...)
	if err != nil {
		return
	}
	if store, err := sqlite.Open(ctx, path, sqlite.Options{}); err == nil { // refuses a move that has begun
		_ = errors.Join(sealCredentials(ctx, store, store.Credentials(), ring), store.Close())
	}
}
