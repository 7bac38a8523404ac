package cli

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/sviximport"
	"github.com/surehook/surehook/internal/core/text/parse"
)

func (c *cmd) importCmd() *cobra.Command {
	var opt sviximport.Options
	var source string
	var since when
	svix := &cobra.Command{
		Use: "svix --url URL --token-file FILE", Short: "Copy event types, applications and endpoints from Svix", Args: exactly(),
		Long: `Copy a Svix organization's event types, applications, endpoints, secrets and headers,
keeping their IDs. SUREHOOK_KEY must be a platform admin key.

The import only reads from Svix. Run it again to resume: without --update or --prune, it
only creates what Surehook lacks. An endpoint whose secret or headers cannot be copied is
imported paused.

Exits with 1 if anything was not copied, is paused, or differs between the servers.`,
		Example: "  surehook import svix --url https://svix.example.com --token-file svix.token --dry-run",
	}
	svix.RunE = c.through(func(ctx context.Context, _ *client.Client, _ []string) (err error) {
		files := c.filesOf(svix.Flags())
		token := strings.TrimPrefix(files.secret("token-file"), "Token (Bearer): ") // as svix-server prints it
		switch opt.Since = since.Time; {
		case files.err != nil:
			return files.err
		case source == "" || token == "":
			return usage("--url and --token-file are required")
		case strings.ContainsAny(token, ` "'`):
			return usage("--token-file must contain only the token, without quotes or spaces")
		case !since.IsZero() && !opt.Undelivered:
			return usage("--since requires --undelivered")
		}
		if opt.Source, err = sviximport.NewServer("source", parse.Trim(source), token); err != nil {
			return usage("%s", err)
		}
		if opt.Destination, err = sviximport.NewServer("destination", parse.Trim(c.server()), c.env.getenv("SUREHOOK_KEY")); err != nil {
			return usage("%s", err)
		}
		return c.importSvix(ctx, opt)
	})
	f := svix.Flags()
	f.StringVar(&source, "url", "", "URL of the Svix server")
	f.String("token-file", "", "file with the Svix organization's token, or - for standard input")
	f.BoolVar(&opt.DryRun, "dry-run", false, "report what would be copied, and change nothing")
	f.BoolVar(&opt.Update, "update", false, "give existing items the source's values, replacing changes made in Surehook")
	f.BoolVar(&opt.Prune, "prune", false, "delete applications and endpoints that the source does not have, even if they were created in Surehook")
	f.BoolVar(&opt.Undelivered, "undelivered", false, "also deliver messages that failed or await a retry; stop Svix's workers first")
	f.Var(&since, "since", "with --undelivered, ignore messages before this time, such as 72h or an RFC 3339 time")
	parent := &cobra.Command{Use: "import", Short: "Import from another webhook service", RunE: group}
	parent.AddCommand(svix)
	return parent
}

func (c *cmd) importSvix(ctx context.Context, opt sviximport.Options) error {
	label := "importing"
	if opt.DryRun {
		label = "checking"
	}
	show, end := c.bar(label)
	started := false
	opt.Progress = func(done, total int) {
		started = true
		show(done, total)
	}
	report, err := sviximport.Run(ctx, opt)
	end()
	if started {
		err = errors.Join(err, c.printImport(report))
	}
	const resume = "run the same command again to resume"
	switch status, _ := errors.AsType[*sviximport.StatusError](err); {
	case err == nil && len(report.Problems) == 0:
		return nil
	case err == nil:
		return fail(exitFailed, "after you repair a paused endpoint, run: surehook endpoints resume ID", "the listed items need attention")
	case ctx.Err() != nil:
		return fail(exitFailed, resume, "the import was interrupted")
	case sviximport.Temporary(err):
		return fail(exitUnavailable, resume, "%s", err)
	case status != nil && (status.Status == http.StatusUnauthorized || status.Status == http.StatusForbidden):
		return fail(exitRefused, "--token-file takes the source's organization token, and SUREHOOK_KEY the destination's admin key", "%s", err)
	}
	return fail(exitFailed, "check --url (the source) and --server (the destination)", "%s", err)
}

func (c *cmd) printImport(r sviximport.Report) error {
	if c.json {
		return c.out.value(r)
	}
	if r.DryRun {
		c.out.line("Dry run: nothing was changed. An import would give this result.")
	}
	row := func(kind string, n sviximport.Counts) []cell {
		return []cell{text(kind), count(n.Copied), count(n.Existing), count(n.Updated), count(n.NotCopied)}
	}
	err := c.out.table([]string{"KIND", "COPIED", "EXISTING", "UPDATED", "NOT COPIED"},
		[][]cell{row("event types", r.EventTypes), row("applications", r.Applications), row("endpoints", r.Endpoints), row("messages", r.Messages)})
	c.out.line("\nNot part of the import:")
	for _, what := range r.NeverCopied {
		c.out.line("  %s", what)
	}
	c.printImportItems("Changes:", r.Changes)
	c.printImportItems("Needs attention:", r.Problems)
	for _, note := range r.Notes {
		c.out.line("\n%s", note)
	}
	return err
}

func (c *cmd) printImportItems(title string, items []sviximport.Problem) {
	if len(items) > 0 {
		c.out.line("\n%s", title)
	}
	words := strings.NewReplacer("_", " ").Replace
	for _, p := range items {
		name := strings.TrimPrefix(p.Application+"/"+p.ID, "/")
		if p.ApplicationName != "" {
			name += " (" + strings.TrimSuffix(strconv.Quote(p.ApplicationName)+", "+p.Host, ", ") + ")"
		}
		c.out.line("  %s: %s %s: %s", c.out.paint(yellow, words(p.Result)), words(p.Kind), name, p.Reason)
	}
}
