package migration

import (
	"context"
	"errors"
	"net/http"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/cli/migration/sviximport"
	"github.com/surehook/surehook/internal/core/text/parse"
)

// ImportCmd returns the import command.
func ImportCmd(c *kit.CLI) *cobra.Command {
	var opt sviximport.Options
	var source string
	var since kit.When
	svix := &cobra.Command{
		Use: "svix --url URL --token-file FILE", Short: "Copy event types, applications and endpoints from Svix", Args: kit.Exactly(),
		Long: `Copy a Svix organization's event types, applications, endpoints, secrets and headers,
keeping their IDs. SUREHOOK_KEY must be a platform admin key.

The import only reads from Svix. Run it again to resume: without --update or --prune, it
only creates what Surehook lacks. An endpoint whose secret or headers cannot be copied is
imported paused.

Exits with 1 if anything was not copied, is paused, or differs between the servers.`,
		Example: "  surehook import svix --url https://svix.example.com --token-file svix.token --dry-run",
	}
	svix.RunE = c.Through(func(ctx context.Context, _ *client.Client, _ []string) (err error) {
		files := c.FilesOf(svix.Flags())
		token := strings.TrimPrefix(files.Secret("token-file"), "Token (Bearer): ") // as svix-server prints it
		switch opt.Since = since.Time; {
		case files.Err != nil:
			return files.Err
		case source == "" || token == "":
			return kit.Usage("--url and --token-file are required")
		case strings.ContainsAny(token, ` "'`):
			return kit.Usage("--token-file must contain only the token, without quotes or spaces")
		case !since.IsZero() && !opt.Undelivered:
			return kit.Usage("--since requires --undelivered")
		}
		if opt.Source, err = sviximport.NewServer("source", parse.Trim(source), token); err != nil {
			return kit.Usage("%s", err)
		}
		if opt.Destination, err = sviximport.NewServer("destination", parse.Trim(c.Server()), c.Env.Getenv("SUREHOOK_KEY")); err != nil {
			return kit.Usage("%s", err)
		}
		return importSvix(ctx, c, opt)
	})
	f := svix.Flags()
	f.StringVar(&source, "url", "", "URL of the Svix server")
	f.String("token-file", "", "file with the Svix organization's token, or - for standard input")
	f.BoolVar(&opt.DryRun, "dry-run", false, "report what would be copied, and change nothing")
	f.BoolVar(&opt.Update, "update", false, "give existing items the source's values, replacing changes made in Surehook")
	f.BoolVar(&opt.Prune, "prune", false, "delete applications and endpoints that the source does not have, even if they were created in Surehook")
	f.BoolVar(&opt.Undelivered, "undelivered", false, "also deliver messages that failed or await a retry; stop Svix's workers first")
	f.Var(&since, "since", "with --undelivered, ignore messages before this time, such as 72h or an RFC 3339 time")
	parent := &cobra.Command{Use: "import", Short: "Import from another webhook service", RunE: kit.Group}
	parent.AddCommand(svix)
	return parent
}

func importSvix(ctx context.Context, c *kit.CLI, opt sviximport.Options) error {
	label := "importing"
	if opt.DryRun {
		label = "checking"
	}
	show, end := c.Bar(label)
	started := false
	opt.Progress = func(done, total int) {
		started = true
		show(done, total)
	}
	report, err := sviximport.Run(ctx, opt)
	end()
	if started {
		err = errors.Join(err, printImport(c, report))
	}
	const resume = "run the same command again to resume"
	switch status, _ := errors.AsType[*sviximport.StatusError](err); {
	case err == nil && len(report.Problems) == 0:
		return nil
	case err == nil:
		return kit.Fail(kit.ExitFailed, "after you repair a paused endpoint, run: surehook endpoints resume ID", "the listed items need attention")
	case ctx.Err() != nil:
		return kit.Fail(kit.ExitFailed, resume, "the import was interrupted")
	case sviximport.Temporary(err):
		return kit.Fail(kit.ExitUnavailable, resume, "%s", err)
	case status != nil && (status.Status == http.StatusUnauthorized || status.Status == http.StatusForbidden):
		return kit.Fail(kit.ExitRefused, "--token-file takes the source's organization token, and SUREHOOK_KEY the destination's admin key", "%s", err)
	}
	return kit.Fail(kit.ExitFailed, "check --url (the source) and --server (the destination)", "%s", err)
}

func printImport(c *kit.CLI, r sviximport.Report) error {
	if c.JSON {
		return c.Out.Value(r)
	}
	if r.DryRun {
		c.Out.Line("Dry run: nothing was changed. An import would give this result.")
	}
	row := func(kind string, n sviximport.Counts) []kit.Cell {
		return []kit.Cell{kit.Text(kind), kit.Count(n.Copied), kit.Count(n.Existing), kit.Count(n.Updated), kit.Count(n.NotCopied)}
	}
	err := c.Out.Table([]string{"KIND", "COPIED", "EXISTING", "UPDATED", "NOT COPIED"},
		[][]kit.Cell{row("event types", r.EventTypes), row("applications", r.Applications), row("endpoints", r.Endpoints), row("messages", r.Messages)})
	c.Out.Line("\nNot part of the import:")
	for _, what := range r.NeverCopied {
		c.Out.Line("  %s", what)
	}
	printImportItems(c, "Changes:", r.Changes)
	printImportItems(c, "Needs attention:", r.Problems)
	for _, note := range r.Notes {
		c.Out.Line("\n%s", note)
	}
	return err
}

func printImportItems(c *kit.CLI, title string, items []sviximport.Problem) {
	if len(items) > 0 {
		c.Out.Line("\n%s", title)
	}
	words := strings.NewReplacer("_", " ").Replace
	for _, p := range items {
		name := strings.TrimPrefix(p.Application+"/"+p.ID, "/")
		if p.ApplicationName != "" {
			name += " (" + strings.TrimSuffix(strconv.Quote(p.ApplicationName)+", "+p.Host, ", ") + ")"
		}
		c.Out.Line("  %s: %s %s: %s", c.Out.Paint(kit.Yellow, words(p.Result)), words(p.Kind), name, p.Reason)
	}
}
