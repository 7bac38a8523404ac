// Package apptest runs the whole server inside a test.
package apptest

import (
	"context"
	"crypto/rand"
	"path/filepath"
	"testing"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/secret/seal"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

// Start runs a server until the test ends. It overrides cfg with a free
// loopback port and a new data directory. The engine gets a source from enginetest.Entropy,
// unless opt.Engine sets another.
func Start(t testing.TB, cfg config.Config, opt app.Options) *app.App {
	t.Helper()
	cfg.Listen, cfg.Data = "127.0.0.1:0", filepath.Join(t.TempDir(), "data")
	cfg.DatabaseReserve = false // it writes 96 MiB
	if cfg.Database == "" {
		prepareData(t, cfg.Data)
	}
	a, err := app.Start(t.Context(), cfg, Seeded(t, opt))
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

// Seeded returns opt with a source from enginetest.Entropy. It is for a test that calls
// app.Start itself, for example to restart a server.
func Seeded(t testing.TB, opt app.Options) app.Options {
	entropy := enginetest.Entropy(t)
	change := opt.Engine
	opt.Engine = func(o *engine.Options) {
		o.Entropy = entropy
		if change != nil {
			change(o)
		}
	}
	return opt
}

// prepareData saves the server the migrations. A server that finds a store expects its key too.
func prepareData(t testing.TB, dir string) {
	t.Helper()
	enginetest.MigratedFile(t, dir)
	if _, _, err := seal.LoadOrCreate(filepath.Join(dir, app.KeyFile), rand.Reader); err != nil {
		t.Fatal(err)
	}
}
