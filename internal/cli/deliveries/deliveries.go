package deliveries

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/shell"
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

// replayFlags say which events to deliver again.
type replayFlags struct {
	in           client.ReplayInput
	since, until kit.When
	wait         bool
	accepted     kit.When
}

// EndpointReplayCmd returns the endpoints replay command.
func EndpointReplayCmd(c *kit.CLI) *cobra.Command {
	var f replayFlags
	cc := &cobra.Command{
		Use:   "replay ID",
		Short: "Replay past events to an endpoint",
		Long: `Replay past events to an endpoint with their original webhook-id. Select up to 100
events with --event, or a time range with --since, --until and an optional --status.
After an outage, --status undelivered sends everything that has not arrived.

Replaying more than 1,000 events requires --background, which starts a job that
survives restarts. --wait shows the job's progress until it finishes.`,
		Example: "  surehook endpoints replay whk_… --event evt_…\n  surehook endpoints replay whk_… --since 24h --status dead --background --wait",
		Args:    kit.Exactly("ID"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			return replay(ctx, c, api, args[0], f)
		}),
	}
	fl := cc.Flags()
	fl.StringSliceVar(&f.in.IDs, "event", nil, "IDs of the events to replay")
	fl.Var(&f.since, "since", "events that occurred at or after this time, date or duration ago (24h)")
	fl.Var(&f.until, "until", "events that occurred before this time (default now)")
	fl.Var(&f.accepted, "accepted-since", "events that were accepted at or after this time, whenever they occurred")
	fl.StringVar(&f.in.Status, "status", "", "filter by result: missed (neither delivered nor pending), dead (failed deliveries, which have no retries left), retrying (the last attempt failed), succeeded (at least once) or undelivered (pending, failed or skipped; takes no time range)")
	fl.BoolVar(&f.in.Background, "background", false, "run as a background job, with no limit on events")
	fl.BoolVar(&f.wait, "wait", false, "run as a background job and wait until it has queued all deliveries")
	kit.Offer(cc, "status", replayStatuses...)
	return cc
}

func replay(ctx context.Context, c *kit.CLI, api *client.Client, id string, f replayFlags) (err error) {
	if f.in.Status, err = replayStatus(f.in.Status); err != nil {
		return err
	}
	for _, t := range []struct {
		from *kit.When
		to   **time.Time
	}{{&f.since, &f.in.Since}, {&f.until, &f.in.Until}, {&f.accepted, &f.in.AcceptedSince}} {
		if !t.from.IsZero() {
			*t.to = &t.from.Time
		}
	}
	if len(f.in.IDs) == 0 && f.in.Since == nil && f.in.AcceptedSince == nil && f.in.Status != "undelivered" {
		return kit.Usage("specify the events to replay with --event ID or --since TIME")
	}
	for _, event := range f.in.IDs {
		hint := "choose one with surehook events replay " + shell.Arg(event) + " --endpoint " + shell.Arg(id) + " --tenant TENANT"
		if err := RefuseSharedIDAt(ctx, api, id, event, hint); err != nil {
			return err
		}
	}
	f.in.Background = f.in.Background || f.wait
	q, err := api.Replay(ctx, id, f.in)
	if err != nil {
		return err
	}
	if q.Replay != nil {
		if f.wait {
			return watch(ctx, c, api, q.Replay.ID)
		}
		return job(c, *q.Replay)
	}
	if q.Warning != "" {
		c.Warn(q.Warning)
	}
	if c.JSON {
		return c.Out.Value(q)
	}
	c.Out.Line("%s queued", kit.Plural(q.Queued, "delivery", "deliveries"))
	if q.InProgress > 0 {
		c.Out.Line("%s already in progress and %s skipped", kit.Plural(q.InProgress, "is", "are"), kit.One(q.InProgress, "was", "were"))
	}
	if q.Waiting != nil {
		c.Out.Line("%s", kit.Printable(q.Waiting.Message))
	}
	if q.Skipped != nil {
		for _, event := range *q.Skipped {
			c.Out.Line("skipped %s: %s", kit.Printable(event.ID), kit.Printable(event.Reason))
		}
	}
	return nil
}

// watch stays with a background replay until it ends.
func watch(ctx context.Context, c *kit.CLI, api *client.Client, id string) error {
	show, end := c.Bar("events scanned")
	defer end()
	poll := time.NewTicker(200 * time.Millisecond)
	defer poll.Stop()
	for {
		r, err := api.GetReplay(ctx, id)
		if err != nil {
			return err
		}
		if r.State == "done" {
			r.Total = r.Scanned // it was a guess
		}
		show(int(r.Scanned), int(max(r.Total, r.Scanned)))
		if r.State != "running" {
			end()
			if err := job(c, r); err != nil {
				return err
			}
			if r.State == "failed" {
				return &kit.ExitError{Code: kit.ExitFailed, Err: kit.ErrSilent}
			}
			return nil
		}
		select {
		case <-poll.C:
		case <-ctx.Done():
			return kit.Fail(kit.ExitFailed, "follow it with surehook replays wait "+shell.Arg(id)+" or stop it with surehook replays cancel "+shell.Arg(id), "interrupted; the replay is still running")
		}
	}
}

// job shows one background replay.
func job(c *kit.CLI, r client.Replay) error {
	if c.JSON {
		return c.Out.Value(r)
	}
	looked := strconv.FormatInt(r.Scanned, 10)
	if r.State != "done" { // the sum is a guess, of all events in that time
		looked = fmt.Sprintf("%d of about %d", r.Scanned, max(r.Total, r.Scanned))
	}
	if r.State == "done" && r.Queued == 0 {
		c.Hint("Nothing was queued: %s.", emptyReplayReason(r))
	}
	status := kit.Deref(r.Status)
	if status == "failed" {
		status = c.Out.Wording(status, "retrying")
	}
	return c.Out.Fields("id", r.ID, "endpoint", r.WebhookID, "state", r.State, "since", kit.Moment(kit.Deref(r.Since)), "until", kit.Moment(kit.Deref(r.Until)),
		"status", status, "scanned", looked, "queued", strconv.FormatInt(r.Queued, 10), "error", kit.Deref(r.Error))
}

func emptyReplayReason(r client.Replay) string {
	if kit.Deref(r.Status) == "undelivered" {
		return "this endpoint has no undelivered events"
	}
	return "no events match this endpoint and period, or their deliveries are already pending"
}

// ReplaysCmd returns the replays command.
func ReplaysCmd(c *kit.CLI) *cobra.Command {
	replays := &cobra.Command{Use: "replays", Short: "Manage background replays", RunE: kit.Group}
	var hook string
	all := &cobra.Command{
		Use: "list", Short: "List background replays, newest first", Args: kit.Exactly(),
		RunE: c.Through(func(ctx context.Context, api *client.Client, _ []string) error {
			return kit.List(c, api.Replays(ctx, hook), kit.Listing[client.Replay]{None: "no background replays; start one with surehook endpoints replay --background",
				Fit:  kit.Fit{Omit: []string{"SCANNED"}},
				Head: []string{"ID", "ENDPOINT", "STATE", "SCANNED", "QUEUED", "STARTED"}, Row: func(r client.Replay) []kit.Cell {
					return []kit.Cell{kit.Text(r.ID), kit.Text(r.WebhookID), kit.State(r.State), kit.Count(r.Scanned), kit.Count(r.Queued), kit.Stamp(&r.CreatedAt)}
				}})
		}),
	}
	all.Flags().StringVar(&hook, "endpoint", "", "filter by endpoint ID")
	one := func(use, short string, do func(context.Context, *client.Client, string) error) *cobra.Command {
		return &cobra.Command{Use: use + " ID", Short: short, Args: kit.Exactly("ID"),
			RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error { return do(ctx, api, args[0]) })}
	}
	show := func(get func(*client.Client, context.Context, string) (client.Replay, error)) func(context.Context, *client.Client, string) error {
		return func(ctx context.Context, api *client.Client, id string) error {
			r, err := get(api, ctx, id)
			if err != nil {
				return err
			}
			return job(c, r)
		}
	}
	replays.AddCommand(all, one("get", "Show a background replay", show((*client.Client).GetReplay)),
		one("cancel", "Cancel a background replay, keeping deliveries already queued", show((*client.Client).CancelReplay)),
		one("wait", "Wait for a background replay to finish", func(ctx context.Context, api *client.Client, id string) error {
			return watch(ctx, c, api, id)
		}))
	return replays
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
