package apptest

import (
	"path/filepath"
	"testing"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/source"
)

// StartWithEveryMetric is Start with the sources without which a server omits some metrics.
func StartWithEveryMetric(t testing.TB) *app.App {
	t.Helper()
	table, err := source.ParseOutboxTable("sqlite:///" + filepath.Join(t.TempDir(), "absent.db"))
	if err != nil {
		t.Fatal(err)
	}
	cfg := config.Default()
	cfg.Sources = []source.Config{
		{Name: "pay", Type: source.TypeWebhook, Webhook: &source.Webhook{Provider: "github", Secrets: []source.Secret{"secret"}}},
		{Name: "shop", Type: source.TypeOutbox, Outbox: table},
	}
	return Start(t, cfg, app.Options{})
}
