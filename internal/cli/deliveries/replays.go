package deliveries

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/shell"
)

// watch stays with a background replay until it ends.
func watch(ctx context.Context, c *kit.CLI, api *client.Client, id string) error {
	progress := c.Progress()
	defer progress.End()
	poll := time.NewTicker(200 * time.Millisecond)
	defer poll.Stop()
	for {
		r, err := api.GetReplay(ctx, id)
		if _, unreachable := errors.AsType[*client.ReachError](err); unreachable {
			return c.Unfinished(err, "the replay continues on the server; follow it with surehook replays wait "+shell.Arg(id))
		}
		if err != nil {
			return err
		}
		progress.Show("", fmt.Sprintf("events scanned: %s, queued: %d", scanned(r), r.Queued))
		if r.State != "running" {
			progress.End()
			if err := job(c, r); err != nil {
				return err
			}
			if r.State != "done" {
				return kit.Fail(kit.ExitFailed, "start another replay to queue the rest", "the replay ended before it had queued every event")
			}
			return failIfLeftOut(r.LeftOut)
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
	if r.State == "done" && r.Queued == 0 && r.LeftOut == (client.LeftOut{}) {
		c.Hint("Nothing was queued: %s.", emptyReplayReason(r))
	}
	status := kit.Deref(r.Status)
	if status == "failed" {
		status = c.Out.Wording(status, "retrying")
	}
	return c.Out.Fields("id", r.ID, "endpoint", r.WebhookID, "state", r.State, "since", kit.Moment(kit.Deref(r.Since)), "until", kit.Moment(kit.Deref(r.Until)),
		"status", status, "scanned", scanned(r), "queued", strconv.FormatInt(r.Queued, 10), "left out", LeftOutReasons(r.LeftOut), "error", kit.Deref(r.Error))
}

// scanned adds the estimated total while it is useful. It counts all events in the time range, so it
// says nothing about the undelivered ones.
func scanned(r client.Replay) string {
	if r.State == "done" || kit.Deref(r.Status) == undelivered {
		return strconv.FormatInt(r.Scanned, 10)
	}
	return fmt.Sprintf("%d of about %d", r.Scanned, max(r.Total, r.Scanned))
}

func emptyReplayReason(r client.Replay) string {
	if kit.Deref(r.Status) == undelivered {
		return "this endpoint has no undelivered events left in that period"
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
