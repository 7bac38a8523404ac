package relay

import (
	"context"
	"os"
	"slices"

	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/relay"
	relayconfig "github.com/surehook/surehook/internal/relay/config"
)

// relayCheck reports what the relay would do with the sample at path.
func relayCheck(ctx context.Context, c *kit.CLI, path string, cfg *relayconfig.Config) error {
	if path == "" {
		return kit.Usage("--check needs a file, or - for standard input")
	}
	in, name := c.Env.Stdin, "standard input"
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return kit.Usage("--check: %w", err)
		}
		defer func() { _ = f.Close() }() // read only
		in, name = f, path
	}
	report, err := relay.Check(ctx, in, sampleSource(path, cfg.Sources), cfg)
	if err != nil {
		return kit.Usage("--check: %w", err)
	}
	if c.JSON {
		err = c.Out.Value(report)
	} else {
		printRelayReport(c, name, report)
	}
	if err == nil && (report.AuditLines == 0 || report.Forgeable) {
		return kit.ErrSilent
	}
	return err
}

// sampleSource returns the source that reads path. Any other sample is read with the
// first source's settings.
func sampleSource(path string, sources []relayconfig.Source) relayconfig.Source {
	sample := relayconfig.Source{Type: relayconfig.LogTail}
	if path == "-" {
		sample.Type = relayconfig.Stdin
	}
	i := slices.IndexFunc(sources, func(s relayconfig.Source) bool {
		return s.Type == sample.Type && (s.Type == relayconfig.Stdin || sameLog(s.Path, path))
	})
	if len(sources) > 0 {
		sample.LinePrefix = sources[max(i, 0)].LinePrefix
		sample.AllowForgeable = sources[max(i, 0)].AllowForgeable
	}
	return sample
}

func sameLog(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

func printRelayReport(c *kit.CLI, name string, r *relay.Report) {
	c.Out.Line("%s: %s in %s", name, kit.Plural(r.AuditLines, "audit line", "audit lines"), kit.Plural(r.Lines, "line", "lines"))
	if r.Rejected+r.Malformed+r.TooLong > 0 {
		c.Out.Line("  ignored: %d rejected, %d malformed, %d too long", r.Rejected, r.Malformed, r.TooLong)
	}
	if r.AuditLines > 0 {
		printRecipients(c, r)
	}
	for _, note := range r.Notes {
		c.Out.Line("note: %s", note)
	}
}

func printRecipients(c *kit.CLI, r *relay.Report) {
	if len(r.Subscribers) == 0 {
		c.Out.Line("  no subscribers; name them in a file with --config to see who would get the events")
		return
	}
	for _, s := range r.Subscribers {
		paused := ""
		switch {
		case r.Forgeable:
			paused = " only by a replay"
		case !s.Enabled:
			paused = " once it is enabled"
		}
		c.Out.Line("  %s would get %s%s", s.ID, kit.Plural(s.Events, "event", "events"), paused)
	}
	if r.Unmatched > 0 {
		c.Out.Line("  no filter matches %s", kit.Plural(r.Unmatched, "event", "events"))
	}
}
