// Package apptest runs the whole server inside a test.
package apptest

import (
	"context"
	"path/filepath"
	"testing"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// Start runs a server until the test ends. It overrides cfg with a free
// loopback port and a new data directory.
func Start(t testing.TB, cfg config.Config, opt app.Options) *app.App {
	t.Helper()
	cfg.Listen, cfg.Data = "127.0.0.1:0", filepath.Join(t.TempDir(), "data")
	if cfg.Database == "" {
		enginetest.MigratedFile(t, cfg.Data)
	}
	a, err := app.Start(t.Context(), cfg, opt)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := a.Stop(context.Background()); err != nil {
			t.Error(err)
		}
	})
	return a
}
