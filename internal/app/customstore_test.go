package app

import (
	"context"
	"io"
	"path/filepath"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/config"
)

// customStore hides the store behind it from storage.Resolve, so it has no capabilities.
type customStore struct{ surehook.Store }

func (s customStore) Tombstone(_ context.Context, key int64) (*surehook.Endpoint, error) {
	return s.Store.Tombstone(context.Background(), key)
}

func TestServerRefusesACustomStore(t *testing.T) {
	cfg := config.Default()
	cfg.Listen = "127.0.0.1:0"
	cfg.Data = filepath.Join(t.TempDir(), "data")
	cfg.GHCommand = "off"
	useCustomStore := func(o *engine.Options) { o.Store = customStore{o.Store} }
	a, err := Start(t.Context(), cfg, Options{Log: io.Discard, Engine: useCustomStore})
	if err == nil {
		must(t, a.Stop(context.Background()))
		t.Fatal("the server started on a custom store, want an error")
	}
	const want = "the server requires the SQLite or PostgreSQL store, but got app.customStore"
	if !strings.Contains(err.Error(), want) {
		t.Errorf("Start returned %q, want an error that contains %q", err, want)
	}
}
