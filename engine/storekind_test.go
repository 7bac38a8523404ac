package engine_test

import (
	"log/slog"
	"slices"
	"strings"
	"testing"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit"
	"github.com/surehook/surehook/internal/testkit/enginetest"
)

func TestStartLogsTheKindOfStoreOnce(t *testing.T) {
	const builtIn, custom = `level=DEBUG msg="using a built-in store`, `level=INFO msg="using a custom store`
	for _, c := range []struct {
		name            string
		wrap            func(surehook.Store) surehook.Store
		kind, storeType string
	}{
		{"a built-in store", func(s surehook.Store) surehook.Store { return s }, builtIn, "*sqlite.Store"},
		{"a wrapper that passes the context on", func(s surehook.Store) surehook.Store { return contextChecker{s} }, builtIn, "engine_test.contextChecker"},
		{"a wrapper that replaces the context", func(s surehook.Store) surehook.Store { return customStore{s} }, custom, "engine_test.customStore"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var output testkit.Buffer
			logger := slog.New(slog.NewTextHandler(&output, &slog.HandlerOptions{Level: slog.LevelDebug}))
			enginetest.Start(t, engine.Options{Store: c.wrap(enginetest.SQLite(t)), Logger: logger})

			lines := slices.DeleteFunc(strings.Split(output.String(), "\n"), func(line string) bool { return !strings.Contains(line, "store_type=") })
			if len(lines) != 1 || !strings.Contains(lines[0], c.kind) || !strings.HasSuffix(lines[0], "store_type="+c.storeType) {
				t.Errorf("Start logged %q, want one line with %s and the type %s", lines, c.kind, c.storeType)
			}
		})
	}
}
