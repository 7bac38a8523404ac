package receiving

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

const (
	maxComparisonGroups = 1000 // recorded header names could make any number
	maxGroupLines       = 5
)

// comparedLine is the result for one line of a recording, as --json prints it.
type comparedLine struct {
	Kind  string `json:"kind"`
	Line  int    `json:"line"`
	Error string `json:"error,omitempty"` // why the line could not be read
	client.Comparison
}

// comparisonSummary is the last line of --json.
type comparisonSummary struct {
	Kind        string             `json:"kind"`
	Requests    int                `json:"requests"`
	Matching    int                `json:"matching"`
	Different   int                `json:"different"`
	BadLines    int                `json:"bad_lines"`
	Skipped     int                `json:"skipped,omitempty"` // requests of other tenants
	Endpoints   int                `json:"endpoints"`
	Differences []*comparisonGroup `json:"differences,omitempty"`
	Notes       []*comparisonGroup `json:"notes,omitempty"`
	Ready       bool               `json:"ready"`
	Tenants     []*tenantReadiness `json:"tenants,omitempty"`
}

// comparisonGroup counts the requests with the same difference or note.
type comparisonGroup struct {
	Kind    string `json:"kind,omitempty"`
	Header  string `json:"header,omitempty"`
	Message string `json:"message"`
	Hint    string `json:"hint,omitempty"`
	Count   int    `json:"count"`
	Lines   []int  `json:"first_lines"`
}

// comparisonReport prints each line's result as it arrives, and then a summary.
type comparisonReport struct {
	c         *kit.CLI
	summary   comparisonSummary
	groups    map[string]*comparisonGroup // by message
	endpoints map[string]bool
	readiness *readiness

	onlyTenant string // empty for all
}

func newComparisonReport(c *kit.CLI, onlyTenant string) *comparisonReport {
	return &comparisonReport{c: c, summary: comparisonSummary{Kind: "summary"}, groups: map[string]*comparisonGroup{}, endpoints: map[string]bool{},
		readiness: newReadiness(), onlyTenant: onlyTenant}
}

// skips reports whether a request is known to concern only tenants that are not selected.
func (r *comparisonReport) skips(line *comparedLine) bool {
	if r.onlyTenant == "" || line.TenantID+line.EventTenantID == "" {
		return false
	}
	return line.TenantID != r.onlyTenant && line.EventTenantID != r.onlyTenant
}

func (r *comparisonReport) add(line comparedLine) error {
	r.readiness.addLine(&line) // a skipped request can still prove a type, or cast doubt on every tenant
	if r.skips(&line) {
		r.summary.Skipped++
		return nil
	}
	s := &r.summary
	switch {
	case line.Error != "":
		s.BadLines++
	case line.Matches:
		s.Matching++
	default:
		s.Different++
	}
	for _, id := range append(line.AlsoProves, line.WebhookID) {
		r.endpoints[id] = true
	}
	for _, d := range line.Differences {
		r.count(&s.Differences, comparisonGroup{Kind: d.Kind, Header: d.Header, Message: d.Message, Hint: d.Hint}, line.Line)
	}
	for _, note := range line.Notes {
		r.count(&s.Notes, comparisonGroup{Message: note}, line.Line)
	}
	if r.c.JSON {
		return r.c.Out.Value(line)
	}
	r.printLine(line)
	return nil
}

func (r *comparisonReport) count(list *[]*comparisonGroup, like comparisonGroup, line int) {
	if r.groups[like.Message] == nil && len(*list) >= maxComparisonGroups {
		like = comparisonGroup{Message: "other differences"}
	}
	g := r.groups[like.Message]
	if g == nil {
		g = &like
		r.groups[like.Message] = g
		*list = append(*list, g)
	}
	g.Count++
	if len(g.Lines) < maxGroupLines {
		g.Lines = append(g.Lines, line)
	}
}

func (r *comparisonReport) printLine(line comparedLine) {
	out := r.c.Out
	switch {
	case line.Error != "":
		out.Line("line %d %s", line.Line, out.Paint(kit.Red, line.Error))
	case line.Matches:
	case line.WebhookID == "":
		out.Line("line %d", line.Line)
	default:
		out.Line("line %d  %s  %s", line.Line, line.WebhookID, out.Paint(kit.Dim, describeCompared(line.Comparison)))
	}
	for _, d := range line.Differences {
		var sides []string
		if d.Recorded != "" {
			sides = append(sides, "recorded "+strconv.Quote(d.Recorded))
		}
		if d.Expected != "" {
			sides = append(sides, "expected "+strconv.Quote(d.Expected))
		}
		if sides != nil {
			d.Message += ": " + strings.Join(sides, ", ")
		}
		out.Line("  %s", d.Message)
	}
}

func describeCompared(c client.Comparison) string {
	var parts []string
	if c.TenantID != "" {
		parts = append(parts, "tenant "+c.TenantID)
	}
	if c.UID != "" {
		parts = append(parts, "uid "+c.UID)
	}
	return strings.Join(append(parts, "found by "+c.FoundBy), ", ")
}

// finish prints the summary, and returns an error unless every line is a request that matches.
func (r *comparisonReport) finish() error {
	s := &r.summary
	s.Requests = s.Matching + s.Different
	delete(r.endpoints, "") // of the requests without one
	s.Endpoints = len(r.endpoints)
	switch {
	case s.Requests+s.BadLines > 0:
	case s.Skipped > 0:
		return kit.Fail(kit.ExitFailed, "check the tenant's ID, and record a request for each of its endpoints", "the file has no request of the tenant %s", r.onlyTenant)
	default:
		return kit.Fail(kit.ExitFailed, "record the old sender's requests with surehook listen --record", "the file has no requests, so nothing was compared")
	}
	slices.SortStableFunc(s.Differences, func(a, b *comparisonGroup) int { return b.Count - a.Count })
	if r.c.JSON {
		if err := r.c.Out.Value(s); err != nil {
			return err
		}
	} else {
		r.printSummary()
	}
	if s.Different+s.BadLines > 0 {
		return &kit.ExitError{Code: kit.ExitFailed, Err: kit.ErrSilent}
	}
	return nil
}

func (r *comparisonReport) printSummary() {
	s := &r.summary
	out := r.c.Out
	if s.Different+s.BadLines > 0 {
		out.Line("")
	}
	r.printGroups("Differences:", s.Differences)
	r.printGroups("Notes:", s.Notes)
	total := fmt.Sprintf("%s to %s: %d matching, %d different", kit.Plural(s.Requests, "request", "requests"), kit.Plural(s.Endpoints, "endpoint", "endpoints"), s.Matching, s.Different)
	if s.BadLines > 0 {
		total += "; " + kit.Plural(s.BadLines, "line", "lines") + " could not be read"
	}
	if s.Skipped > 0 {
		total += fmt.Sprintf("; %d of other tenants skipped", s.Skipped)
	}
	out.Line("%s", total)
	printReadiness(out, s.Tenants)
}

func (r *comparisonReport) printGroups(heading string, groups []*comparisonGroup) {
	if len(groups) == 0 {
		return
	}
	out := r.c.Out
	out.Line("%s", out.Paint(kit.Bold, heading))
	for _, g := range groups {
		out.Line("  %s (%s, first in line %d)", g.Message, kit.Plural(g.Count, "request", "requests"), g.Lines[0])
		if g.Hint != "" {
			out.Line("    %s", out.Paint(kit.Dim, g.Hint))
		}
	}
	out.Line("")
}
