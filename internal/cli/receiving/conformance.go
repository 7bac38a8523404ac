package receiving

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/cli/receiving/conformance"
	"github.com/surehook/surehook/internal/core/text/parse"
	"github.com/surehook/surehook/internal/core/text/usertext"
)

// ConformanceCmd returns the conformance command.
func ConformanceCmd(c *kit.CLI) *cobra.Command {
	var secret secretFlags
	var o conformance.Options
	var effects, retired string
	run := &cobra.Command{
		Use:   "conformance URL",
		Short: "Test a receiver with valid and invalid requests",
		Long: `Send about 50 test requests to your receiver, including valid, unsigned, tampered,
expired, duplicate and oversized ones. Each failure is reported with its risk. Valid
requests have the event type conformance.test, which should have no business effects.

Provide the receiver's signing secret. To test rotation, add the previous secret after
a comma. To check that an expired secret is rejected, use --retired-secret-file.

To test deduplication, set --effects to a command that prints how many events the
receiver has stored. This also detects a receiver that responds before storing an event.

Exits with 1 if any case fails.`,
		Example: "  SUREHOOK_SECRET=whsec_… surehook conformance http://127.0.0.1:3000/hooks\n" +
			"  surehook conformance https://dev.example.com/hooks --secret-file s.txt --profile purple-wolf --effects \"sqlite3 inbox.db 'SELECT count(*) FROM inbox'\"",
		Args: kit.Exactly("URL"),
		RunE: func(cc *cobra.Command, args []string) error {
			ctx, stop := signal.NotifyContext(cc.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			list, err := secret.read(c)
			if err != nil {
				return err
			}
			o.URL, o.Secrets = parse.Trim(args[0]), list
			if retired != "" {
				text, err := usertext.ReadFile(retired, usertext.MaxSecret)
				if err != nil {
					return kit.Fail(kit.ExitUsage, "", "--retired-secret-file: %w", err)
				}
				o.Retired = kit.SecretInFile(string(text))
				if kit.IsBlank(o.Retired) {
					return kit.Usage("--retired-secret-file is empty")
				}
			}
			if effects != "" {
				o.Effects = counted(effects)
			}
			return runConformance(ctx, c, o)
		},
	}
	secret.add(run.Flags())
	f := run.Flags()
	f.StringVar(&o.Profile, "profile", "standard", "delivery profile that the receiver expects")
	kit.Offer(run, "profile", conformance.Profiles()...)
	f.StringVar(&o.Method, "method", "POST", "HTTP method that the receiver expects: POST, PUT, PATCH or DELETE")
	kit.Offer(run, "method", conformance.Methods()...)
	f.BoolVar(&o.Batch, "batch", false, "send batches, and test deduplication by each event's ID")
	f.DurationVar(&o.Timeout, "timeout", 15*time.Second, "timeout for each request")
	f.StringVar(&retired, "retired-secret-file", "", "file with an expired secret that the receiver must reject")
	f.StringVar(&effects, "effects", "", "shell command that prints how many events were handled")
	return run
}

// counted runs a command that prints a number.
func counted(command string) func(context.Context) (int, error) {
	return func(ctx context.Context) (int, error) {
		out, err := exec.CommandContext(ctx, "sh", "-c", command).Output() //nolint:gosec // the user's own command
		if err != nil {
			return 0, err
		}
		n, err := strconv.Atoi(strings.TrimSpace(string(out)))
		if err != nil {
			return 0, errors.New("--effects must print one number")
		}
		return n, nil
	}
}

func runConformance(ctx context.Context, c *kit.CLI, o conformance.Options) error {
	p := c.Progress()
	n := 0
	o.Each = func(conformance.Result) { n++; p.Show("", kit.Plural(n, "case", "cases")) }
	report, err := conformance.Run(ctx, o)
	p.End()
	switch {
	case err != nil && ctx.Err() != nil:
		return kit.Fail(kit.ExitFailed, "", "interrupted")
	case err != nil && strings.Contains(err.Error(), "reached"):
		return kit.Fail(kit.ExitUnavailable, "check the URL and that the receiver is running", "%w", err)
	case err != nil:
		return kit.Usage("%s", err)
	}
	if c.JSON {
		if err := c.Out.Value(report); err != nil {
			return err
		}
	} else if err := conformed(c, report); err != nil {
		return err
	}
	if report.Failed > 0 {
		return &kit.ExitError{Code: kit.ExitFailed, Err: kit.ErrSilent}
	}
	return nil
}

// conformed writes the table, and then what the failures risk.
func conformed(c *kit.CLI, report *conformance.Report) error {
	rows := make([][]kit.Cell, 0, len(report.Results))
	for _, r := range report.Results {
		verdict := kit.Cell{Text: "pass", Colour: kit.Green}
		got := r.Got
		switch {
		case r.Skipped != "":
			verdict, got = kit.Cell{Text: "skipped", Colour: kit.Yellow}, r.Skipped
		case !r.Pass:
			verdict = kit.Cell{Text: "FAIL", Colour: kit.Red}
		}
		rows = append(rows, []kit.Cell{verdict, kit.Text(r.Name), kit.Text(r.Want), kit.Text(kit.Printable(got))})
	}
	if err := c.Out.Table([]string{"", "CASE", "EXPECTED", "ACTUAL"}, rows); err != nil {
		return err
	}
	for _, r := range report.Results {
		if !r.Pass && r.Skipped == "" {
			c.Out.Line("\n%s  %s\n  expected %s; got %s\n  risk: %s", c.Out.Paint(kit.Red, r.Name), r.What, r.Want, kit.Printable(r.Got), c.Out.Paint(kit.Bold, r.Risk))
		}
	}
	sum := fmt.Sprintf("%d passed, %d failed", report.Passed, report.Failed)
	if report.Skipped > 0 {
		sum += fmt.Sprintf(", %d skipped", report.Skipped)
	}
	c.Out.Line("\n%s", sum)
	if report.Late > 0 {
		c.Hint("%s counted only after the 2xx response. Either --effects counts background work, or the receiver responds before storing the event and could lose it in a crash.", kit.Plural(report.Late, "event was", "events were"))
	}
	if !report.Effects {
		c.Hint("Duplicates were checked by response status only. Use --effects to check that each event is processed once.")
	}
	return nil
}
