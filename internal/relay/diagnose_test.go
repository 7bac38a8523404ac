package relay

import (
	"bytes"
	"log/slog"
	"strings"
	"testing"

	"github.com/surehook/surehook/internal/relay/audit"
	"github.com/surehook/surehook/internal/relay/source"
)

func TestMonitor_WarnsOnce(t *testing.T) {
	for name, c := range map[string]struct {
		batch source.Batch
		want  []string
	}{
		"few lines":     {batch: source.Batch{Lines: manyLines/3 - 1}},
		"an audit line": {batch: source.Batch{Lines: manyLines, Events: make([]audit.Event, 1)}},
		"no audit line": {batch: source.Batch{Lines: manyLines / 2}, want: []string{"log.level", "log.filePath"}},
		"forgeable":     {batch: source.Batch{Lines: 1, Forgeable: true}, want: []string{"failed deliveries", "accessLog.format", "allow_forgeable"}},
		"a lookalike":   {batch: source.Batch{Lines: 1, Rejected: 1}, want: []string{"line_prefix"}},
	} {
		var log bytes.Buffer
		m := monitor{log: slog.New(slog.NewTextHandler(&log, nil))}
		for range 3 {
			m.observe(&c.batch)
		}
		if got := strings.Count(log.String(), "\n"); got != min(len(c.want), 1) {
			t.Errorf("%s: %d warnings: %s", name, got, &log)
		}
		for _, want := range c.want {
			if !strings.Contains(log.String(), want) {
				t.Errorf("%s: no %q in %s", name, want, &log)
			}
		}
	}
}
