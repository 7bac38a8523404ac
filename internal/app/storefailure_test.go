package app

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/surehook/surehook/internal/config"
)

func TestServerExitsWhenItsDatabaseIsDeleted(t *testing.T) {
	cfg := config.Default()
	cfg.Listen, cfg.Data = "127.0.0.1:0", t.TempDir()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	err := Run(ctx, cfg, Options{}, func(*App) {
		if err := os.Remove(filepath.Join(cfg.Data, StoreFile)); err != nil {
			t.Error(err)
		}
	})
	if ctx.Err() != nil || err == nil || !strings.Contains(err.Error(), StoreFile+" was deleted") {
		t.Error(ctx.Err(), err)
	}
}
