package events

import (
	"context"
	"errors"
	"net/http"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

func eventCancelCmd(c *kit.CLI) *cobra.Command {
	var in client.Cancellation
	var since, until kit.When
	cc := &cobra.Command{
		Use:   "cancel [ID...]",
		Short: "Cancel pending deliveries, or a scheduled event",
		Long: `Cancel the pending deliveries that match all of the given IDs and filters, including
retries, scheduled events and events in inboxes. They keep their history, do not count
as failed, and are sent only if you replay their events by ID.

One ID of a scheduled event, with no flag but --tenant, cancels the event itself. Such
an event cannot be replayed.`,
		Example: "  surehook events cancel --type order.paid --since 2h --dry-run\n  surehook events cancel evt_01JD…\n  surehook events cancel --endpoint whk_… --unsubscribed",
		Args:    cobra.ArbitraryArgs,
	}
	f := cc.Flags()
	f.StringVar(&in.TenantID, "tenant", "", "only this tenant's events")
	f.StringVar(&in.WebhookID, "endpoint", "", "only deliveries to this endpoint")
	f.StringVar(&in.Type, "type", "", "only events of this type or prefix, such as order.*")
	f.Var(&since, "since", "accepted at or after this time, date or duration ago (2h)")
	f.Var(&until, "until", "accepted before this time, date or duration ago")
	f.BoolVar(&in.Unsubscribed, "unsubscribed", false, "with --endpoint: only deliveries that it no longer subscribes to")
	f.BoolVar(&in.DryRun, "dry-run", false, "count the deliveries, and change nothing")
	cc.RunE = c.Through(func(ctx context.Context, api *client.Client, args []string) error {
		in.Since, in.Until = since.Time, until.Time
		if len(args) > 0 { // the server refuses an empty list
			in.IDs = args
		}
		filtered := in.WebhookID != "" || in.Type != "" || !in.Since.IsZero() || !in.Until.IsZero()
		switch {
		case in.Unsubscribed && in.WebhookID == "":
			return kit.Usage("--unsubscribed needs --endpoint")
		case len(args) == 0 && in.TenantID == "" && !filtered:
			return kit.Usage("specify event IDs, --tenant, --endpoint, --type, --since or --until")
		case len(args) == 1 && !filtered && !in.DryRun:
			return cancelOne(ctx, c, api, in)
		}
		_, err := cancelDeliveries(ctx, c, api, in, func(client.CanceledDeliveries) bool { return true })
		return err
	})
	return cc
}

// cancelOne cancels a scheduled event, or else the event's pending deliveries. It fails if it has
// stopped nothing, so that a script still learns that it came too late.
func cancelOne(ctx context.Context, c *kit.CLI, api *client.Client, in client.Cancellation) error {
	ev, refused := api.CancelEvent(ctx, in.TenantID, in.IDs[0])
	switch status := statusOf(refused); {
	case refused == nil && c.JSON:
		return c.Out.Value(ev)
	case refused == nil:
		c.Out.Line("%s canceled", ev.ID)
		return nil
	case status != http.StatusConflict && status != http.StatusForbidden:
		return refused
	}
	stopped := func(got client.CanceledDeliveries) bool { return got.Canceled+got.InFlight > 0 }
	got, err := cancelDeliveries(ctx, c, api, in, stopped)
	switch {
	case statusOf(err) == http.StatusForbidden: // a publisher's key cancels only scheduled events
		return refused
	case err != nil:
		return err
	case !stopped(got) && statusOf(refused) == http.StatusConflict:
		c.Hint("%s has no pending deliveries; %s.", in.IDs[0], alreadySent(got))
		return refused
	case !stopped(got):
		return kit.Fail(kit.ExitFailed, "", "%s has no pending deliveries; %s", in.IDs[0], alreadySent(got))
	}
	return nil
}

// statusOf returns the HTTP status of the server's refusal, or 0.
func statusOf(err error) int {
	if p, ok := errors.AsType[*client.Problem](err); ok {
		return p.Status
	}
	return 0
}

// cancelDeliveries prints the result, unless show returns false for it.
func cancelDeliveries(ctx context.Context, c *kit.CLI, api *client.Client, in client.Cancellation, show func(client.CanceledDeliveries) bool) (client.CanceledDeliveries, error) {
	var sum client.CanceledDeliveries
	verb := " canceled"
	if in.DryRun {
		verb = " found"
	}
	bulk := kit.Bulk{DryRun: in.DryRun, Status: func() string { return kit.Plural(sum.Canceled, "delivery", "deliveries") + verb }, Result: func() error {
		if !show(sum) {
			return nil
		}
		return showCanceled(c, sum, in.DryRun)
	}}
	err := c.RunBulk(bulk, func(run *kit.BulkRun) error {
		send := func(ids []string) error {
			earlier, group := sum, in
			group.IDs = ids
			got, err := api.CancelDeliveries(ctx, group, func(soFar client.CanceledDeliveries) {
				sum = addCanceled(earlier, soFar)
				run.Advance()
			})
			sum = addCanceled(earlier, got)
			return err
		}
		if in.IDs == nil {
			return send(nil)
		}
		return run.InGroups(in.IDs, kit.IDsPerRequest, send)
	})
	return sum, err
}

func addCanceled(a, b client.CanceledDeliveries) client.CanceledDeliveries {
	return client.CanceledDeliveries{Canceled: a.Canceled + b.Canceled, InFlight: a.InFlight + b.InFlight,
		AlreadySent: a.AlreadySent + b.AlreadySent, MoreSent: a.MoreSent || b.MoreSent}
}

func showCanceled(c *kit.CLI, got client.CanceledDeliveries, dryRun bool) error {
	switch {
	case c.JSON:
		return c.Out.Value(got)
	case dryRun:
		c.Out.Line("%s would be canceled, %s", kit.Plural(got.Canceled, "delivery", "deliveries"), alreadySent(got))
		return nil
	}
	c.Out.Line("%s canceled, %s", kit.Plural(got.Canceled, "delivery", "deliveries"), alreadySent(got))
	if got.InFlight > 0 {
		c.Out.Line("%d in flight, which may still arrive but will not be retried", got.InFlight)
	}
	return nil
}

func alreadySent(got client.CanceledDeliveries) string {
	count := strconv.Itoa(got.AlreadySent) + " already sent"
	if got.MoreSent {
		return "at least " + count
	}
	return count
}
