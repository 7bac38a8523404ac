package relay

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/surehook/surehook/internal/core/text/usertext"
	"github.com/surehook/surehook/internal/relay/audit"
	"github.com/surehook/surehook/internal/relay/config"
	"github.com/surehook/surehook/internal/relay/enrich"
	"github.com/surehook/surehook/internal/relay/source"
)

// Report is what the relay would do with a sample of a log.
type Report struct {
	Lines       int         `json:"lines"`
	AuditLines  int         `json:"audit_lines"`
	Rejected    int         `json:"rejected_lines"`
	Malformed   int         `json:"malformed_lines"`
	TooLong     int         `json:"oversized_lines"`
	Subscribers []Recipient `json:"subscribers"`
	Unmatched   int         `json:"unmatched_events"` // passed no subscriber's filter
	Forgeable   bool        `json:"forgeable"`        // so its events would become failed deliveries
	Notes       []string    `json:"notes"`            // why lines were not found, and other advice
}

// Recipient is a subscriber's share of a sample.
type Recipient struct {
	ID      string `json:"id"`
	Events  int    `json:"events"`
	Enabled bool   `json:"enabled"`
}

// Check reads a sample as the source src would, and applies the lookup enrichments and
// the filters of c. It sends and stores nothing, so it skips HTTP enrichments.
func Check(ctx context.Context, sample io.Reader, src config.Source, c *config.Config) (*Report, error) {
	k := &checker{report: Report{Subscribers: []Recipient{}, Notes: []string{}}, config: c}
	for _, s := range c.Subscribers {
		k.report.Subscribers = append(k.report.Subscribers, Recipient{ID: s.ID, Enabled: s.Enabled})
	}
	in := bufio.NewReaderSize(sample, 64<<10)
	head, err := in.Peek(in.Size())
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if reason := unreadable(head, src); reason != "" {
		k.note("%s", reason)
		return &k.report, nil
	}
	if err := k.read(ctx, in, src.LinePrefix); err != nil {
		return nil, err
	}
	k.report.Forgeable = k.report.Forgeable && !src.AllowForgeable
	k.explain()
	return &k.report, nil
}

// unreadable says why the source cannot read a log that starts with head, if it cannot.
func unreadable(head []byte, src config.Source) string {
	if bytes.HasPrefix(head, []byte("\x1f\x8b")) {
		return "the sample is compressed with gzip; run gzip -dc FILE | surehook relay --check -"
	}
	if encoding := usertext.EncodingOf(head); encoding.Wide() && src.Type == config.LogTail {
		return fmt.Sprintf("the sample is in %s, and a log_tail source reads only UTF-8", encoding)
	}
	if bytes.IndexByte(head, '\n') < 0 && bytes.Count(head, []byte("\r")) > 1 {
		return "the sample's lines end in CR; the relay needs LF or CRLF"
	}
	return ""
}

// checker builds a Report.
type checker struct {
	report Report
	config *config.Config

	kinds          [audit.Kinds]int
	firstRejected  int // line number
	firstMalformed int // line number
	skippedHTTP    bool
}

func (k *checker) read(ctx context.Context, in io.Reader, prefix *audit.Prefix) error {
	var lookups []config.Enrichment
	for _, e := range k.config.Enrichments {
		if e.Type == config.Lookup {
			lookups = append(lookups, e)
		} else {
			k.skippedHTTP = true
		}
	}
	chain, err := enrich.New(lookups, enrich.Options{})
	if err != nil {
		return err
	}
	defer chain.Close()
	src := source.Open(config.Source{Type: config.Stdin, LinePrefix: prefix}, source.Options{Stdin: in, Inspect: k.inspect})
	defer func() { _ = src.Close(ctx) }() // a stream has no position to save
	for {
		b, err := src.Next(ctx)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		chain.Apply(ctx, b.Events)
		k.add(b)
	}
}

func (k *checker) inspect(line source.Line) {
	k.kinds[line.Kind]++
	// In an access log, a lookalike is a request, and no prefix would make it an audit line.
	access := line.Kind == audit.CommonAccess || line.Kind == audit.JSONAccess
	if line.Verdict == audit.Rejected && !access && k.firstRejected == 0 {
		k.firstRejected = line.Number
	}
	if line.Verdict == audit.Malformed && k.firstMalformed == 0 {
		k.firstMalformed = line.Number
	}
}

func (k *checker) add(b *source.Batch) {
	r := &k.report
	r.Lines += b.Lines
	r.Forgeable = r.Forgeable || b.Forgeable
	r.AuditLines += len(b.Events)
	r.Rejected += b.Rejected
	r.Malformed += b.Malformed
	r.TooLong += b.TooLong
	for i := range b.Events {
		matched := false
		for j := range k.config.Subscribers {
			if k.config.Subscribers[j].Filter.Match(&b.Events[i]) {
				r.Subscribers[j].Events++
				matched = true
			}
		}
		if !matched {
			r.Unmatched++
		}
	}
}

func (k *checker) note(format string, args ...any) {
	k.report.Notes = append(k.report.Notes, fmt.Sprintf(format, args...))
}

func (k *checker) explain() {
	r := &k.report
	if k.firstRejected > 0 {
		k.note("line %d looks like an audit line, but has other text around its object, as when a request imitates one; "+
			"if another program adds a prefix to each line, set the source's line_prefix to match it", k.firstRejected)
	}
	switch {
	case k.firstMalformed > 0:
		k.note("line %d is cut off, or is not valid JSON in UTF-8", k.firstMalformed)
	case r.Malformed > 0:
		k.note("the sample ends before the last piece of a split line")
	}
	if r.TooLong > 0 {
		k.note("lines over %d MiB are skipped", source.MaxLine>>20)
	}
	if r.AuditLines == 0 && len(r.Notes) == 0 {
		k.note("%s", k.whyNone())
	}
	if r.Forgeable {
		k.note("%s", audit.ForgeryAdvice)
	}
	if r.AuditLines > 0 && k.skippedHTTP {
		k.note("http enrichments were not called, so filters did not see their labels")
	}
}

func (k *checker) whyNone() string {
	switch {
	case k.report.Lines == 0:
		return "the sample is empty; " + audit.SettingsAdvice
	case k.kinds[audit.Verbose]+k.kinds[audit.TextDebug] > 0:
		return "this is Traefik's log with INFO lines, but the firewall reported no request; " +
			"check that a router uses the middleware, and send a request that it blocks"
	case k.kinds[audit.Severe] > 0:
		return "this is Traefik's log, but it has no INFO lines; set log.level to INFO"
	case k.kinds[audit.CommonAccess]+k.kinds[audit.JSONAccess] > 0:
		return "this is an access log; " + audit.SettingsAdvice
	}
	return "this does not look like Traefik's log; " + audit.SettingsAdvice
}
