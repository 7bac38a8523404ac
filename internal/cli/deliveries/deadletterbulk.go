package deliveries

import (
	"cmp"
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/text/shell"
)

// checkSelection requires either IDs or a filter.
func (d *deadFlags) checkSelection(ids []string) error {
	switch {
	case len(ids) > 0 && d.any():
		return kit.Usage("specify either IDs of failed deliveries or filter flags, not both")
	case len(ids) == 0 && !d.any():
		return kit.Usage("specify IDs of failed deliveries or a filter, such as --endpoint ID (or --subscriber ID for a relay)")
	}
	return nil
}

func deadReplayCmd(c *kit.CLI) *cobra.Command {
	var d deadFlags
	replay := &cobra.Command{Use: "replay ID…", Short: "Replay failed deliveries by ID or filter",
		Long: `Replay failed deliveries. With a filter, the command queues all that it can, oldest event
first, and reports the others by reason. Up to 100 IDs are queued all together or not at
all. The exit code is 0 only if no selected delivery stays failed.`,
		Example: "  surehook dead-letters replay ded_7 ded_8\n  surehook dead-letters replay --endpoint whk_… --since 24h\n  surehook dead-letters replay --subscriber siem"}
	replay.RunE = throughRelay(c, &d, func(ctx context.Context, api *client.Client, args []string) error {
		if err := d.checkSelection(args); err != nil {
			return err
		}
		if len(args) == 0 {
			return replayMatching(ctx, c, api, d.filter())
		}
		return replayNamed(ctx, c, api, args)
	})
	d.add(replay)
	return replay
}

func queuedDeliveries(n int) string { return kit.Plural(n, "delivery", "deliveries") + " queued" }

func replayNamed(ctx context.Context, c *kit.CLI, api *client.Client, ids []string) error {
	if len(ids) > kit.IDsPerRequest { // oldest first, for ordered endpoints
		slices.SortFunc(ids, func(a, b string) int { return cmp.Or(len(a)-len(b), cmp.Compare(a, b)) })
	}
	var sum client.Queued
	bulk := kit.Bulk{Status: func() string { return queuedDeliveries(sum.Queued) }, Result: func() error {
		if c.JSON {
			return c.Out.Value(sum)
		}
		c.Out.Line("%s", queuedDeliveries(sum.Queued))
		if sum.Filtered > 0 {
			c.Out.Line("%s not replayed: rejected by the endpoint's filter", failedDeliveries(c, sum.Filtered))
		}
		return nil
	}}
	err := c.RunBulk(bulk, func(run *kit.BulkRun) error {
		return run.InGroups(ids, kit.IDsPerRequest, func(ids []string) error {
			q, err := api.ReplayDeadLetters(ctx, ids)
			sum.Queued += q.Queued
			sum.InProgress += q.InProgress
			sum.Filtered += q.Filtered
			return err
		})
	})
	if err == nil && sum.Filtered > 0 {
		return notReplayed(sum.Filtered, discardHint)
	}
	return err
}

func replayMatching(ctx context.Context, c *kit.CLI, api *client.Client, f client.DeadLetterFilter) error {
	var result client.BulkReplay
	bulk := kit.Bulk{Status: func() string { return queuedDeliveries(result.Queued) }, Result: func() error { return showReplayed(c, result) }}
	err := c.RunBulk(bulk, func(run *kit.BulkRun) (err error) {
		result, err = api.ReplayMatchingDeadLetters(ctx, f, func(soFar client.BulkReplay) {
			result = soFar
			run.Advance()
		})
		return err
	})
	if err != nil || len(result.Skipped) == 0 {
		return err
	}
	left, hint := 0, discardHint
	for _, s := range result.Skipped {
		left += s.Count
	}
	if i := slices.IndexFunc(result.Skipped, func(s client.SkippedLetters) bool { return s.Reason == "endpoint_disabled" }); i >= 0 {
		disabled := result.Skipped[i].WebhookID
		hint = disabledRemedy(ctx, api, disabled)
		if result.Queued == 0 {
			return kit.Fail(kit.ExitFailed, hint, "nothing was replayed: the endpoint %s is disabled", disabled)
		}
	}
	return notReplayed(left, hint)
}

const discardHint = "correct the cause and repeat the command, or give them up with surehook dead-letters discard"

func notReplayed(n int, hint string) error {
	return kit.Fail(kit.ExitFailed, hint, "%s not replayed", kit.Plural(n, "failed delivery was", "failed deliveries were"))
}

func showReplayed(c *kit.CLI, result client.BulkReplay) error {
	if c.JSON {
		filtered := 0
		for _, s := range result.Skipped {
			if s.Reason == "filtered" {
				filtered += s.Count
			}
		}
		return c.Out.Value(struct {
			client.BulkReplay
			Filtered int `json:"filtered,omitempty"`
		}{result, filtered})
	}
	c.Out.Line("%s", queuedDeliveries(result.Queued))
	for _, s := range result.Skipped {
		reason := s.Message
		if s.WebhookID != "" {
			reason += " (" + s.WebhookID + ")"
		}
		c.Out.Line("%s not replayed: %s", failedDeliveries(c, s.Count), reason)
	}
	return nil
}

// disabledRemedy returns the next step for the failed deliveries of a disabled endpoint.
func disabledRemedy(ctx context.Context, api *client.Client, id string) string {
	enable := "surehook endpoints update " + shell.Arg(id) + " --enable"
	endpoint, err := api.Webhook(ctx, id)
	if err != nil {
		return enable // the usual remedy
	}
	if endpointstate.Decide(endpointstate.Facts{DisabledReason: kit.Deref(endpoint.DisabledReason)}).Ended {
		return "it cannot be enabled again; create a new endpoint, and send the events to it with surehook endpoints replay"
	}
	if endpoint.Ordering == "sequence" { // new events would overtake the failed ones
		return "surehook endpoints replay " + shell.Arg(id) + " --enable"
	}
	return enable
}

func deadDiscardCmd(c *kit.CLI) *cobra.Command {
	var d deadFlags
	discard := &cobra.Command{Use: "discard ID…", Short: "Discard failed deliveries by ID or filter, keeping their attempts"}
	discard.RunE = throughRelay(c, &d, func(ctx context.Context, api *client.Client, args []string) error {
		if err := d.checkSelection(args); err != nil {
			return err
		}
		gone := 0
		send := func(ids []string) error {
			n, err := api.DiscardDeadLetters(ctx, ids)
			gone += n
			return err
		}
		status := func() string { return failedDeliveries(c, gone) + " discarded" }
		bulk := kit.Bulk{Status: status, Result: func() error { return c.Print(map[string]int{"discarded": gone}, status()) }}
		return c.RunBulk(bulk, func(run *kit.BulkRun) error {
			if len(args) > 0 {
				return run.InGroups(args, kit.IDsPerRequest, send)
			}
			return discardMatching(ctx, api, run, d.filter(), send)
		})
	})
	d.add(discard)
	return discard
}

func discardMatching(ctx context.Context, api *client.Client, run *kit.BulkRun, f client.DeadLetterFilter, send func([]string) error) error {
	var ids []string
	for letter, err := range api.DeadLetters(ctx, f) {
		if err != nil {
			return err
		}
		if ids = append(ids, letter.ID); len(ids) < kit.IDsPerRequest {
			continue
		}
		if err := run.WithoutRefused(ids, send); err != nil {
			return err
		}
		ids = nil
	}
	return run.WithoutRefused(ids, send)
}
