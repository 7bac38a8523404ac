package deliveries

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/shell"
)

// replayFlags say which events to deliver again.
type replayFlags struct {
	in                     client.ReplayInput
	since, until, accepted kit.When
	wait                   bool
}

// EndpointReplayCmd returns the endpoints replay command.
func EndpointReplayCmd(c *kit.CLI) *cobra.Command {
	var f replayFlags
	cc := &cobra.Command{
		Use:   "replay ID",
		Short: "Send an endpoint its undelivered events, or replay others",
		Long: `Send an endpoint everything that it has not received: pending retries, failed deliveries,
and the events that it skipped while it was disabled. The events keep their webhook-id and,
at an ordered endpoint, their order. A background job queues them, and the command shows
its progress. A disabled endpoint needs --enable.

To replay other events, name them with --event, or give a time range and an optional
--status. A range is limited to 1,000 events, unless it is replayed in the background.

The exit code is 1 if an undelivered event cannot be sent, and the output says why.`,
		Example: "  surehook endpoints replay whk_…\n  surehook endpoints replay whk_… --enable\n  surehook endpoints replay whk_… --since 24h --status succeeded --wait",
		Args:    kit.Exactly("ID"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			if err := f.complete(); err != nil {
				return err
			}
			return replay(ctx, c, api, args[0], f)
		}),
	}
	fl := cc.Flags()
	fl.BoolVar(&f.in.Enable, "enable", false, "enable and resume the endpoint, so that its undelivered events come before new ones")
	fl.StringSliceVar(&f.in.IDs, "event", nil, "IDs of the events to replay")
	fl.Var(&f.since, "since", "events that occurred at or after this time, date or duration ago (24h)")
	fl.Var(&f.until, "until", "events that occurred before this time (default now)")
	fl.Var(&f.accepted, "accepted-since", "events that were accepted at or after this time, whenever they occurred")
	fl.StringVar(&f.in.Status, "status", "", "filter by result: undelivered (pending, failed or skipped), missed (neither delivered nor pending), dead (failed deliveries, which have no retries left), retrying (the last attempt failed) or succeeded (at least once)")
	fl.BoolVar(&f.in.Background, "background", false, "start a background job, with no limit on events, and do not wait for it")
	fl.BoolVar(&f.wait, "wait", false, "start a background job, and wait until it has queued all deliveries")
	kit.Offer(cc, "status", replayStatuses...)
	return cc
}

// complete turns the flags into the API's input.
func (f *replayFlags) complete() (err error) {
	if f.in.Status, err = replayStatus(f.in.Status); err != nil {
		return err
	}
	f.in.Since = optionalTime(f.since)
	f.in.Until = optionalTime(f.until)
	f.in.AcceptedSince = optionalTime(f.accepted)
	selected := f.in.IDs != nil || f.in.Since != nil || f.in.AcceptedSince != nil
	if !selected && f.in.Until == nil && f.in.Status == "" {
		f.in.Status = undelivered
	}
	f.wait = f.wait || f.in.Status == undelivered && !f.in.Background
	f.in.Background = f.in.Background || f.wait
	switch {
	case f.in.Status == undelivered:
		return nil
	case f.in.Enable:
		return kit.Usage("--enable is only for undelivered events; for other replays, use surehook endpoints update --enable first")
	case !selected:
		return kit.Usage("specify the events to replay with --event ID or --since TIME")
	}
	return nil
}

func optionalTime(w kit.When) *time.Time {
	if w.IsZero() {
		return nil
	}
	return &w.Time
}

func replay(ctx context.Context, c *kit.CLI, api *client.Client, id string, f replayFlags) error {
	if len(f.in.IDs) > 0 {
		return replayIDs(ctx, c, api, id, f.in)
	}
	q, err := api.Replay(ctx, id, f.in)
	if err != nil && f.in.Status == undelivered && !f.in.Enable {
		return explainDisabled(ctx, api, id, err)
	}
	if err != nil {
		return err
	}
	if w, err := api.Webhook(ctx, id); err == nil && w.Paused { // the key may lack the permission to read
		c.Hint("The endpoint is paused, so nothing is sent until: surehook endpoints resume %s", shell.Arg(id))
	}
	switch {
	case q.Replay != nil && f.wait:
		return watch(ctx, c, api, q.Replay.ID)
	case q.Replay != nil:
		return job(c, *q.Replay)
	}
	if err := showQueued(c, q); err != nil {
		return err
	}
	return failIfLeftOut(q.LeftOut)
}

// explainDisabled points to --enable if a replay was refused because the endpoint is disabled.
// Enabling it separately would let new events overtake the missed ones.
func explainDisabled(ctx context.Context, api *client.Client, id string, refusal error) error {
	if p, ok := errors.AsType[*client.Problem](refusal); !ok || p.Status != http.StatusConflict {
		return refusal
	}
	w, err := api.Webhook(ctx, id)
	if reason := kit.Deref(w.DisabledReason); err == nil && slices.Contains([]string{"manual", "failing", "gone", "url_changed"}, reason) {
		return kit.Fail(kit.ExitFailed, "when its receiver works, run surehook endpoints replay "+shell.Arg(id)+" --enable", "the endpoint is disabled (%s), so nothing was queued", reason)
	}
	return refusal
}

func showQueued(c *kit.CLI, q client.Queued) error {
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
