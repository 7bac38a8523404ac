package cli

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/surehook/surehook/client"
)

// The actions of client.WebhookImportResult.
const (
	importCreate = "create"
	importUpdate = "update"
	importRefuse = "refuse"
)

// maxListedRanges limits the rows without a secret that a real run lists. A dry run lists all.
const maxListedRanges = 20

// importedRow is the result of one row, and a line of the output with --json.
type importedRow struct {
	Line int `json:"line"`
	client.WebhookImportResult
	UID          string `json:"uid,omitempty"`
	NoSecret     bool   `json:"no_secret,omitempty"`
	SharedSecret int    `json:"shared_secret,omitempty"` // the same number in all rows that have that secret
}

type lineRange struct{ first, last int }

// secretHolder is a row whose secret another tenant has too. owner is empty if the row was not accepted.
type secretHolder struct {
	line  int
	owner string
}

// importReport prints the results of webhooks import.
type importReport struct {
	c           *cmd
	dryRun      bool
	progress    progress
	done, total int

	created, updated, unchanged, differing, refused int

	noSecret      int
	noSecretLines []lineRange
	sharing       map[int][]secretHolder // by importedRow.SharedSecret
	shared        map[int]bool           // the keys of sharing that a selected row has
}

func newImportReport(c *cmd, dryRun bool, total int) *importReport {
	return &importReport{c: c, dryRun: dryRun, total: total, progress: c.progress(), sharing: map[int][]secretHolder{}, shared: map[int]bool{}}
}

func (r *importReport) showProgress() {
	verb := "processed"
	if r.dryRun {
		verb = "checked"
	}
	r.progress.show("", fmt.Sprintf("%s %d of %d rows", verb, r.done, r.total))
}

// say prints a line of the report. With --json, standard output is for the rows' objects.
func (r *importReport) say(format string, args ...any) {
	if r.c.json {
		r.c.say(format, args...)
		return
	}
	if r.progress.terminal {
		r.progress.end()
	}
	r.c.out.line(format, args...)
}

func (r *importReport) add(row importedRow) error {
	r.done++
	owner := cmp.Or(row.TenantID, row.PartnerID, "platform")
	var note string
	switch {
	case row.Action == importRefuse:
		r.refused++
		owner = ""
		note = "refused: " + row.Reason
	case row.Action == importCreate:
		r.created++
	case row.Action == importUpdate:
		r.updated++
		if r.dryRun {
			note = "would change " + strings.Join(row.Changed, ", ")
		}
	case len(row.Changed) > 0:
		r.differing++
		note = "exists, and differs in " + strings.Join(row.Changed, ", ")
	default:
		r.unchanged++
	}
	if row.NoSecret {
		r.noteNoSecret(row.Line)
	}
	if row.SharedSecret != 0 {
		r.shared[row.SharedSecret] = true
		r.noteSharing(row.SharedSecret, row.Line, owner)
	}
	if r.c.json {
		return r.c.out.value(row)
	}
	if note != "" {
		r.say("line %d: %s", row.Line, note)
	}
	return nil
}

func (r *importReport) noteNoSecret(line int) {
	r.noSecret++
	if last := len(r.noSecretLines) - 1; last >= 0 && line <= r.noSecretLines[last].last+1 {
		r.noSecretLines[last].last = line
		return
	}
	r.noSecretLines = append(r.noSecretLines, lineRange{line, line})
}

// noteSharing records a row with a shared secret. group may be 0 for none.
func (r *importReport) noteSharing(group, line int, owner string) {
	if group != 0 && r.dryRun {
		r.sharing[group] = append(r.sharing[group], secretHolder{line, owner})
	}
}

// finish prints the summary, and returns the command's error. err is why the import stopped early.
func (r *importReport) finish(err error) error {
	r.progress.end()
	if err != nil && r.done == 0 {
		return err
	}
	r.printMissingSecrets()
	r.printSharedSecrets()
	format := "%d created, %d updated, %d unchanged, %d different but left alone, %d refused"
	if r.dryRun {
		format = "Dry run, nothing was changed: %d to create, %d to update, %d unchanged, %d different but left alone, %d refused"
	}
	r.say(format, r.created, r.updated, r.unchanged, r.differing, r.refused)
	if r.differing > 0 {
		r.c.hint("To give existing endpoints the file's values, add --update.")
	}
	switch {
	case err != nil:
		r.c.say("Stopped after %d of %d rows. Run the same command again to finish.", r.done, r.total)
		return err
	case r.refused > 0:
		return fail(exitFailed, "fix the causes above, and run the same command again", "%s refused", plural(r.refused, "row was", "rows were"))
	}
	return nil
}

func (r *importReport) printMissingSecrets() {
	if r.noSecret == 0 {
		return
	}
	var lines []string
	for i, span := range r.noSecretLines {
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
	r.say("%s no secret: %s %s", plural(r.noSecret, "row has", "rows have"), one(r.noSecret, "line", "lines"), strings.Join(lines, ", "))
	r.say("  A new endpoint gets a generated secret that is not shown. If its receiver verifies signatures, add the secret and use --update.")
}

func (r *importReport) printSharedSecrets() {
	if len(r.shared) == 0 {
		return
	}
	count := plural(len(r.shared), "secret is", "secrets are")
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
