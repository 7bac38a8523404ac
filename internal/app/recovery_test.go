package app

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/surehook/surehook/store/sqlite"
)

func TestRestartDoesNotReplaceADeletedStoreWithAnEmptyOne(t *testing.T) {
	cfg, secrets := filled(t, "", 1)
	path := filepath.Join(cfg.Data, StoreFile)
	store, err := sqlite.Open(t.Context(), path, sqlite.Options{})
	requireNoError(t, err)
	requireNoError(t, os.Remove(path))
	<-store.Failed()
	_ = store.Close() // reports the loss

	recovery := newestRecoveryFile(cfg.Data)
	if _, err := openStore(t.Context(), cfg, slog.New(slog.DiscardHandler), openOptions{}); err == nil || !strings.Contains(err.Error(), recovery) || !missing(path) {
		t.Fatalf("starting again: %v", err)
	}
	_, err = sqlite.RestoreFile(t.Context(), recovery, path, true, nil)
	requireNoError(t, err)
	checkSecrets(t, cfg, secrets, 1)
}
