package app

import (
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/pgserver"
)

func TestAnEmptyDatabaseBesideASQLiteStoreCausesAWarning(t *testing.T) {
	warns := func(cfg config.Config) bool {
		var log testkit.Buffer
		cfg.Listen = "127.0.0.1:0"
		a, err := Start(t.Context(), cfg, Options{Log: &log})
		requireNoError(t, err)
		requireNoError(t, a.Stop(t.Context()))
		return strings.Contains(log.String(), "surehook migrate-store")
	}
	cfg, _ := filled(t, "", 1)
	cfg.Database = pgserver.Database(t)
	if !warns(cfg) {
		t.Error("want a warning when the SQLite store was not moved")
	}

	cfg.DatabaseSchema = "moved"
	_, err := Move(t.Context(), cfg, "sqlite:"+cfg.Data, nil)
	requireNoError(t, err)
	if warns(cfg) {
		t.Error("want no warning after the move")
	}

	cfg.Data = t.TempDir()
	cfg.DatabaseSchema = "fresh"
	if warns(cfg) {
		t.Error("want no warning without a SQLite store")
	}
}
