package tenants

import (
	"cmp"
	"context"
	"encoding/csv"
	"io"
	"iter"
	"regexp"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// usagePage is the largest page that the server allows, because a report can have many rows.
const usagePage = 1000

// UsageCmd returns the usage command.
func UsageCmd(c *kit.CLI) *cobra.Command {
	var filter client.UsageFilter
	var since, until kit.When
	var top int
	var asCSV, report bool
	cc := &cobra.Command{
		Use:   "usage",
		Short: "Show the tenants' daily usage, or rank them",
		Long: `Show each tenant's events, bytes of event data, deliveries and attempts for each day in
UTC. With --top or --sort, add up the period and rank the tenants instead.

With --report, show how the deliveries ended, and the time from publishing to delivery.
--csv and --json always have both.`,
		Example: "  surehook usage --tenant acme --since 7d\n  surehook usage --top 10 --sort bytes --since 30d\n" +
			"  surehook usage --tenant acme --report --top 1 --since 30d\n" +
			"  surehook usage --since 2026-01-01 --until 2026-02-01 --csv > january.csv",
		Args: kit.Exactly(),
		RunE: c.Through(func(ctx context.Context, api *client.Client, _ []string) error {
			switch {
			case asCSV && c.JSON:
				return kit.Usage("--csv and --json cannot be combined")
			case top < 0:
				return kit.Usage("--top must be 1 or more")
			case top > 0:
				filter.RankBy = cmp.Or(filter.RankBy, "events")
			}
			filter.Since = since.Time
			filter.Until = until.Time
			filter.Limit = cmp.Or(top, usagePage)
			rows := topRows(api.Usage(ctx, filter), top)
			if asCSV {
				return writeUsageCSV(c.Env.Stdout, rows)
			}
			if report {
				return kit.List(c, rows, reportListing(filter.RankBy != ""))
			}
			return kit.List(c, rows, usageListing(filter.RankBy != ""))
		}),
	}
	fl := cc.Flags()
	fl.StringVar(&filter.TenantID, "tenant", "", "filter by tenant")
	fl.StringVar(&filter.PartnerID, "partner", "", "filter by partner")
	fl.Var(&since, "since", "the first day: a date, a time or a duration ago (30d)")
	fl.Var(&until, "until", "the day after the last one: a date, a time or a duration ago")
	fl.IntVar(&top, "top", 0, "rank the tenants, and show this many")
	fl.StringVar(&filter.RankBy, "sort", "", "rank the tenants by events, bytes, deliveries or attempts")
	fl.BoolVar(&report, "report", false, "show how the deliveries ended, and how long they took")
	fl.BoolVar(&asCSV, "csv", false, "write CSV that is safe to open in a spreadsheet")
	kit.Offer(cc, "sort", "events", "bytes", "deliveries", "attempts")
	return cc
}

// topRows returns the first n rows, or all if n is 0.
func topRows(rows iter.Seq2[client.Usage, error], n int) iter.Seq2[client.Usage, error] {
	return func(yield func(client.Usage, error) bool) {
		count := 0
		for u, err := range rows {
			count++
			if !yield(u, err) || count == n {
				return
			}
		}
	}
}

func usageListing(ranked bool) kit.Listing[client.Usage] {
	first := 0
	if ranked {
		first = 1 // a ranking has no days
	}
	return kit.Listing[client.Usage]{None: "no usage",
		Head: []string{"DAY", "TENANT", "EVENTS", "BYTES", "DELIVERIES", "ATTEMPTS"}[first:],
		Row: func(u client.Usage) []kit.Cell {
			return []kit.Cell{kit.Text(u.Day), kit.Optional(kit.Deref(u.TenantID)), kit.Count(u.Events), kit.Count(u.Bytes), kit.Count(u.Deliveries), kit.Count(u.Attempts)}[first:]
		}}
}

// writeUsageCSV writes the rows as CSV. It writes nothing if a page
// cannot be read, so that a partial report is never taken for a whole one.
func writeUsageCSV(w io.Writer, rows iter.Seq2[client.Usage, error]) error {
	records := [][]string{{"tenant_id", "day", "events", "bytes", "deliveries", "attempts",
		"succeeded", "succeeded_first_attempt", "failed", "expired", "canceled", "p50_ms", "p95_ms", "p99_ms"}}
	for u, err := range rows {
		if err != nil {
			return err
		}
		record := []string{spreadsheetText(kit.Deref(u.TenantID)), u.Day}
		for _, n := range []int64{u.Events, u.Bytes, u.Deliveries, u.Attempts} {
			record = append(record, strconv.FormatInt(n, 10))
		}
		for _, n := range reportFigures(u.Report) {
			field := ""
			if n != nil {
				field = strconv.FormatInt(*n, 10)
			}
			record = append(record, field)
		}
		records = append(records, record)
	}
	return csv.NewWriter(w).WriteAll(records)
}

// formulaStart matches where a spreadsheet may find a formula: at the start of a field, and
// after a semicolon, which separates the fields in many locales. It includes an apostrophe
// in that place, so that two different IDs never get the same text.
var formulaStart = regexp.MustCompile(`(^|;)("*[=+\-@'\t\r])`)

// spreadsheetText puts an apostrophe before each possible formula.
func spreadsheetText(s string) string { return formulaStart.ReplaceAllString(s, "$1'$2") }
