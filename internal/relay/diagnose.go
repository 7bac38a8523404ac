package relay

import (
	"log/slog"

	"github.com/surehook/surehook/internal/relay/audit"
	"github.com/surehook/surehook/internal/relay/source"
)

// manyLines is how many lines a source may read without an audit line before a warning.
const manyLines = 1000

// monitor logs signs that a source is set up wrongly, without repeating itself.
type monitor struct {
	log *slog.Logger

	lines  int
	audits int

	warnedSilent   bool
	warnedRejected bool
	forgeable      bool // the last batch
}

func (m *monitor) observe(b *source.Batch) {
	m.lines += b.Lines
	m.audits += len(b.Events)
	if !m.warnedSilent && m.audits == 0 && m.lines >= manyLines {
		m.warnedSilent = true
		m.log.Warn("no audit line found so far; "+audit.SettingsAdvice, "lines", m.lines)
	}
	if !m.warnedRejected && b.Rejected > 0 {
		m.warnedRejected = true
		m.log.Warn("ignoring lines with other text around an audit object, which is right if a request imitates one; " +
			"if real audit lines have a prefix, set the source's line_prefix, and test it with surehook relay --check")
	}
	switch {
	case b.Forgeable && !m.forgeable:
		m.log.Error("this source's events become failed deliveries; " + audit.ForgeryAdvice)
	case !b.Forgeable && m.forgeable:
		m.log.Info("this source's events are delivered again; review the failed deliveries before you replay them")
	}
	m.forgeable = b.Forgeable
}
