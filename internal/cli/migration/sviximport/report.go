package sviximport

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Report is the result of an import, or the prediction of a dry run.
type Report struct {
	DryRun       bool      `json:"dry_run"`
	Finished     bool      `json:"finished"`
	EventTypes   Counts    `json:"event_types"`
	Applications Counts    `json:"applications"`
	Endpoints    Counts    `json:"endpoints"`
	Messages     Counts    `json:"messages"`
	Problems     []Problem `json:"problems"`
	Changes      []Problem `json:"changes"` // existing items that were updated or deleted
	RateLimited  []Item    `json:"rate_limited"`
	Notes        []string  `json:"notes"`
	NeverCopied  []string  `json:"never_copied"`
}

// Counts has the outcomes for one kind of item.
type Counts struct {
	Copied    int `json:"copied"`
	Existing  int `json:"existing"`
	Updated   int `json:"updated,omitempty"`
	NotCopied int `json:"not_copied"`
}

// Item identifies something at the source.
type Item struct {
	Kind        string `json:"kind"`
	Application string `json:"application,omitempty"`
	ID          string `json:"id"`

	ApplicationName string `json:"application_name,omitempty"` // its uid, or else its name
	Host            string `json:"host,omitempty"`             // of an endpoint
}

// outcome is what happened to an item that did not fail.
type outcome int

const (
	copied outcome = iota
	existing
	updated
)

// Problem is an item that needs the operator's attention.
type Problem struct {
	Item
	Result string `json:"result"`
	Reason string `json:"reason"`
}

// The values of Problem.Result.
const (
	notCopied = "not_copied"
	paused    = "paused"
	differs   = "differs"
)

// record counts an item's outcome. It returns err only if the import has to stop.
func (im *importer) record(counts *Counts, item Item, result outcome, err error) error {
	if err != nil && !affectsOneItem(err) {
		return err
	}
	im.mu.Lock()
	defer im.mu.Unlock()
	switch {
	case err != nil:
		counts.NotCopied++
		im.report.Problems = append(im.report.Problems, Problem{item, notCopied, err.Error()})
	case result == updated:
		counts.Updated++
	case result == existing:
		counts.Existing++
	default:
		counts.Copied++
	}
	im.done++
	im.Progress(im.done, im.total)
	return nil
}

func (im *importer) found(items int) {
	im.mu.Lock()
	defer im.mu.Unlock()
	im.total += items
}

func (im *importer) problem(item Item, result string, reasons ...string) {
	im.mu.Lock()
	defer im.mu.Unlock()
	for _, reason := range reasons {
		im.report.Problems = append(im.report.Problems, Problem{item, result, reason})
	}
}

// compared reports the fields in which an existing item differed from the source.
func (im *importer) compared(item Item, names []string) outcome {
	if len(names) == 0 {
		return existing
	}
	if !im.Update {
		im.problem(item, differs, "the destination keeps its own "+strings.Join(names, ", "))
		return existing
	}
	im.edit(func(r *Report) {
		r.Changes = append(r.Changes, Problem{item, "updated", "it takes the source's " + strings.Join(names, ", ")})
	})
	return updated
}

func (im *importer) edit(change func(*Report)) {
	im.mu.Lock()
	defer im.mu.Unlock()
	change(&im.report)
}

// finish sorts the lists, and adds the notes that summarize them.
func (r *Report) finish() {
	byID := func(a, b Item) int { return cmp.Or(cmp.Compare(a.Application, b.Application), cmp.Compare(a.ID, b.ID)) }
	for _, list := range [][]Problem{r.Problems, r.Changes} {
		slices.SortStableFunc(list, func(a, b Problem) int { return byID(a.Item, b.Item) })
	}
	slices.SortFunc(r.RateLimited, byID)
	if n := len(r.RateLimited); n > 0 {
		r.Notes = append(r.Notes, fmt.Sprintf("Endpoints with a rate limit: %d. Surehook enforces these limits, which self-hosted Svix ignores. --json lists the endpoints.", n))
	}
}
