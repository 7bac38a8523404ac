package cli

import (
	"context"
	"os"
	"slices"

	"github.com/surehook/surehook/internal/relay"
	relayconfig "github.com/surehook/surehook/internal/relay/config"
)

// relayCheck reports what the relay would do with the sample at path.
func (c *cmd) relayCheck(ctx context.Context, path string, cfg *relayconfig.Config) error {
	if path == "" {
		return usage("--check needs a file, or - for standard input")
	}
	in, name := c.env.Stdin, "standard input"
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return usage("--check: %w", err)
		}
		defer func() { _ = f.Close() }() // read only
		in, name = f, path
	}
	report, err := relay.Check(ctx, in, sampleSource(path, cfg.Sources), cfg)
	if err != nil {
		return usage("--check: %w", err)
	}
	if c.json {
		err = c.out.value(report)
	} else {
		c.printRelayReport(name, report)
	}
	if err == nil && report.AuditLines == 0 {
		return errSilent
	}
	return err
}

// sampleSource returns the source that reads path. Any other sample is read with the
// first source's line prefix.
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
	}
	return sample
}

func sameLog(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}

func (c *cmd) printRelayReport(name string, r *relay.Report) {
	c.out.line("%s: %s in %s", name, plural(r.AuditLines, "audit line", "audit lines"), plural(r.Lines, "line", "lines"))
	if r.Rejected+r.Malformed+r.TooLong > 0 {
		c.out.line("  ignored: %d rejected, %d malformed, %d too long", r.Rejected, r.Malformed, r.TooLong)
	}
	if r.AuditLines > 0 {
		c.printRecipients(r)
	}
	for _, note := range r.Notes {
		c.out.line("note: %s", note)
	}
}

func (c *cmd) printRecipients(r *relay.Report) {
	if len(r.Subscribers) == 0 {
		c.out.line("  no subscribers; name them in a file with --config to see who would get the events")
		return
	}
	for _, s := range r.Subscribers {
		paused := ""
		if !s.Enabled {
			paused = " once it is enabled"
		}
		c.out.line("  %s would get %s%s", s.ID, plural(s.Events, "event", "events"), paused)
	}
	if r.Unmatched > 0 {
		c.out.line("  no filter matches %s", plural(r.Unmatched, "event", "events"))
	}
}
