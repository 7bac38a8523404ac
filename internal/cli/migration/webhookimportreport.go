package migration

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/changeset"
	"github.com/surehook/surehook/internal/cli/kit"
)

// The actions of client.WebhookImportResult.
const (
	importCreate = "create"
	importUpdate = "update"
	importRefuse = "refuse"
	importAbsent = "absent" // only in the output: no row names the endpoint
)

// maxListedRanges limits the lines that a real run lists for a finding. A dry run lists all.
const maxListedRanges = 20

// importedRow is the result of one row, and a line of the output with --json.
type importedRow struct {
	Line int `json:"line,omitempty"`
	client.WebhookImportResult
	UID          string `json:"uid,omitempty"`
	NoSecret     bool   `json:"no_secret,omitempty"`
	SharedSecret int    `json:"shared_secret,omitempty"` // the same number in all rows that have that secret
}

func (row *importedRow) owner() string { return cmp.Or(row.TenantID, row.PartnerID, "platform") }

type lineRange struct{ first, last int }

// lineSet holds the lines of some rows, which are added in order.
type lineSet struct {
	count  int
	ranges []lineRange
}

func (s *lineSet) add(line int) {
	s.count++
	if last := len(s.ranges) - 1; last >= 0 && line <= s.ranges[last].last+1 {
		s.ranges[last].last = line
		return
	}
	s.ranges = append(s.ranges, lineRange{line, line})
}

// secretHolder is a row whose secret another tenant has too. owner is empty if the row was not accepted.
type secretHolder struct {
	line  int
	owner string
}

// importReport prints the results of endpoints import.
type importReport struct {
	c           *kit.CLI
	dryRun      bool
	progress    kit.Progress
	done, total int

	created, updated, unchanged, differing, refused, absent int

	noSecret, allTypes, disabled lineSet

	warnings map[string]lineSet
	sharing  map[int][]secretHolder // by importedRow.SharedSecret
	shared   map[int]bool           // the keys of sharing that a selected row has
}

func newImportReport(c *kit.CLI, dryRun bool, total int) *importReport {
	return &importReport{c: c, dryRun: dryRun, total: total, progress: c.Progress(), sharing: map[int][]secretHolder{}, shared: map[int]bool{},
		warnings: map[string]lineSet{}}
}

func (r *importReport) showProgress() {
	verb := "processed"
	if r.dryRun {
		verb = "checked"
	}
	r.progress.Show("", fmt.Sprintf("%s %d of %d rows", verb, r.done, r.total))
}

// say prints a line of the report. With --json, standard output is for the rows' objects.
func (r *importReport) say(format string, args ...any) {
	if r.c.JSON {
		r.c.Say(format, args...)
		return
	}
	if r.progress.Terminal {
		r.progress.End()
	}
	r.c.Out.Line(format, args...)
}

func (r *importReport) add(row importedRow) error {
	r.done++
	owner := row.owner()
	changed := strings.Join(row.Changed, ", ")
	var notes []string
	switch {
	case row.Action == importRefuse:
		r.refused++
		owner = ""
		notes = append(notes, "refused: "+row.Reason)
	case row.Action == importCreate:
		r.created++
	case row.Action == importUpdate:
		r.updated++
		notes = append(notes, r.tense("changed ", "would change ")+changed)
	case len(row.Changed) > 0:
		r.differing++
		notes = append(notes, "exists, and differs in "+changed)
	default:
		r.unchanged++
	}
	r.noteFindings(row)
	if row.SharedSecret != 0 {
		r.shared[row.SharedSecret] = true
		r.noteSharing(row.SharedSecret, row.Line, owner)
	}
	if r.c.JSON {
		return r.c.Out.Value(row)
	}
	for _, note := range append(notes, r.remarks(row)...) {
		r.say("line %d: %s", row.Line, note)
	}
	return nil
}

func (r *importReport) tense(done, planned string) string {
	if r.dryRun {
		return planned
	}
	return done
}

// remarks describes the effects of a row that the file does not show.
func (r *importReport) remarks(row importedRow) (notes []string) {
	if len(row.Kept) > 0 {
		notes = append(notes, r.tense("kept", "would keep")+" the stored "+strings.Join(row.Kept, ", ")+" (empty in the file)")
	}
	warnings := slices.Concat(row.OldSecrets, changeset.DisablingWarnings(row.UID, row.ID, row.WasDisabled, row.DisabledReason))
	if len(row.MovedCredentials) > 0 {
		warnings = append(warnings, "the stored "+strings.Join(row.MovedCredentials, ", ")+r.tense(" followed", " would follow")+" the URL to another host")
	}
	for _, warning := range warnings {
		notes = append(notes, "warning: "+warning)
	}
	return notes
}

// noteFindings records the findings that many rows may share, for the summary.
func (r *importReport) noteFindings(row importedRow) {
	if row.NoSecret {
		r.noSecret.add(row.Line)
	}
	if row.AllEventTypes {
		r.allTypes.add(row.Line)
	}
	if row.DisabledReason != "" {
		r.disabled.add(row.Line)
	}
	for _, warning := range row.Warnings {
		lines := r.warnings[warning]
		lines.add(row.Line)
		r.warnings[warning] = lines
	}
}

// noteSharing records a row with a shared secret. group may be 0 for none.
func (r *importReport) noteSharing(group, line int, owner string) {
	if group != 0 && r.dryRun {
		r.sharing[group] = append(r.sharing[group], secretHolder{line, owner})
	}
}

// finish prints the summary, and returns the command's error. err is why the import stopped early.
func (r *importReport) finish(err error) error {
	r.progress.End()
	if err != nil && r.done == 0 {
		if !r.dryRun && !kit.HadNoEffect(err) {
			return r.c.Unfinished(err, kit.RepeatHint)
		}
		return err
	}
	r.printAbsent()
	r.printFindings()
	r.printSharedSecrets()
	format := "%d created, %d updated, %d unchanged, %d different but left alone, %d refused"
	if r.dryRun {
		format = "Dry run, nothing was changed: %d to create, %d to update, %d unchanged, %d different but left alone, %d refused"
	}
	r.say(format, r.created, r.updated, r.unchanged, r.differing, r.refused)
	if r.differing > 0 {
		r.c.Hint("To give existing endpoints the file's values, add --update.")
	}
	switch {
	case err != nil:
		return r.c.Unfinished(err, fmt.Sprintf("Stopped after %d of %d rows. Run the same command again to finish.", r.done, r.total))
	case r.refused > 0:
		return kit.Fail(kit.ExitFailed, "fix the causes above, and run the same command again", "%s refused", kit.Plural(r.refused, "row was", "rows were"))
	}
	return nil
}

func (r *importReport) listLines(set lineSet) string {
	var lines []string
	for i, span := range set.ranges {
		if !r.dryRun && i == maxListedRanges {
			lines = append(lines, "and more, which --dry-run lists")
			break
		}
		text := strconv.Itoa(span.first)
		if span.last > span.first {
			text += fmt.Sprint("-", span.last)
		}
		lines = append(lines, text)
	}
	return kit.One(set.count, "line ", "lines ") + strings.Join(lines, ", ")
}

func (r *importReport) printFindings() {
	for _, warning := range slices.Sorted(maps.Keys(r.warnings)) {
		r.say("%s: warning: %s", r.listLines(r.warnings[warning]), warning)
	}
	if n := r.allTypes.count; n > 0 {
		r.say("%s no event_types, and %s every event (*): %s", kit.Plural(n, "row has", "rows have"), kit.One(n, "gets", "get"), r.listLines(r.allTypes))
	}
	if n := r.disabled.count; n > 0 {
		r.say("%s disabled: %s", kit.Plural(n, "row is", "rows are"), r.listLines(r.disabled))
	}
	if n := r.noSecret.count; n > 0 {
		r.say("%s no secret: %s", kit.Plural(n, "row has", "rows have"), r.listLines(r.noSecret))
		r.say("  A new endpoint gets a generated secret that is not shown. If its receiver verifies signatures, add the secret and use --update.")
	}
}

func (r *importReport) printSharedSecrets() {
	if len(r.shared) == 0 {
		return
	}
	count := kit.Plural(len(r.shared), "secret is", "secrets are")
	if r.dryRun {
		r.say("%s shared between tenants:", count)
		for _, group := range slices.Sorted(maps.Keys(r.shared)) {
			r.say("  %s", describeHolders(r.sharing[group]))
		}
	} else {
		r.say("%s shared between tenants; --dry-run lists the lines.", count)
	}
	r.say("  A tenant can have a body of its choice signed, with a test or a transform, and so forge requests to the others.")
	r.say("  Rotate these secrets before those tenants get API keys or the portal.")
}

func describeHolders(holders []secretHolder) string {
	slices.SortStableFunc(holders, func(a, b secretHolder) int { return a.line - b.line })
	parts := make([]string, len(holders))
	for i, h := range holders {
		parts[i] = fmt.Sprint("line ", h.line)
		if h.owner != "" {
			parts[i] += " (" + h.owner + ")"
		}
	}
	return strings.Join(parts, ", ")
}
