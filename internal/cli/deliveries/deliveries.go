package deliveries

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// EndpointStatsCmd returns the endpoints stats command.
func EndpointStatsCmd(c *kit.CLI) *cobra.Command {
	var since, until kit.When
	var step time.Duration
	cc := &cobra.Command{
		Use: "stats ID", Short: "Show an endpoint's attempt counts and latency over time", Args: kit.Exactly("ID"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			buckets, err := api.Stats(ctx, args[0], since.Time, until.Time, step)
			if err != nil {
				return err
			}
			return kit.List(c, kit.Each(buckets), kit.Listing[client.StatsBucket]{None: "no attempts in this period; try an earlier --since",
				Head: []string{"FROM", "ATTEMPTS", "SUCCEEDED", "FAILED", c.Out.Wording("DEAD", "FAILED (FINAL)"), "P50", "P99"}, Row: func(b client.StatsBucket) []kit.Cell {
					p50, p99 := "–", "–"
					if b.Attempts > 0 {
						p50, p99 = kit.Duration(time.Duration(b.P50MS*1e6)), kit.Duration(time.Duration(b.P99MS*1e6))
					}
					return []kit.Cell{kit.Stamp(&b.Start), kit.Count(b.Attempts), kit.Count(b.Succeeded), kit.Count(b.Failed), kit.Count(b.Dead), {Text: p50, Right: true}, {Text: p99, Right: true}}
				}})
		}),
	}
	cc.Flags().Var(&since, "since", "start time, date or duration ago (default 24h)")
	cc.Flags().Var(&until, "until", "end time, date or duration ago (default now)")
	cc.Flags().DurationVar(&step, "step", time.Hour, "interval covered by each row")
	return cc
}

// Cmd returns the deliveries command.
func Cmd(c *kit.CLI) *cobra.Command {
	var hook, event, tenant, status string
	var limit int
	cc := &cobra.Command{
		Use: "deliveries", Short: "List the deliveries of an endpoint or event", Args: kit.Exactly(),
		Example: "  surehook deliveries --endpoint whk_… --status failed\n  surehook deliveries --event evt_…",
		RunE: c.Through(func(ctx context.Context, api *client.Client, _ []string) error {
			switch {
			case event != "":
				return ShowEventDeliveries(ctx, c, api, tenant, event, limit)
			case hook != "":
				rows := api.Deliveries(ctx, hook, StatusFilter(status), client.Page{Limit: kit.PageSize(limit)})
				err := kit.List(c, rows, deliveries(limit, "ENDPOINT", "no "+status+" deliveries for this endpoint; try another --status"))
				return ExplainStatusFilter(err, status, "pending", "succeeded", "failed", "canceled")
			}
			return kit.Usage("specify --endpoint ID or --event ID")
		}),
	}
	cc.Flags().StringVar(&hook, "endpoint", "", "list deliveries to this endpoint")
	cc.Flags().StringVar(&event, "event", "", "list this event's deliveries to all endpoints")
	cc.Flags().StringVar(&tenant, "tenant", "", "with --event: the event's tenant, if several tenants use its ID")
	cc.Flags().StringVar(&status, "status", "pending", "with --endpoint: pending, succeeded, canceled or failed, which the API calls dead")
	cc.MarkFlagsMutuallyExclusive("endpoint", "event")
	cc.MarkFlagsMutuallyExclusive("status", "event")
	cc.MarkFlagsMutuallyExclusive("endpoint", "tenant")
	kit.Offer(cc, "status", "pending", "succeeded", "failed", "dead", "canceled")
	kit.LimitFlag(cc, &limit, 50)
	return cc
}
