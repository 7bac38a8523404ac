package events

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/deliveries"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/count"
	"github.com/surehook/surehook/internal/core/text/parse"
)

// Cmd returns the events command.
func Cmd(c *kit.CLI) *cobra.Command {
	events := &cobra.Command{Use: "events", Short: "Publish and inspect events", RunE: kit.Group}
	events.AddCommand(publishCmd(c), eventListCmd(c), eventGetCmd(c), deliveries.EventAttemptCmd(c), deliveries.EventReplayCmd(c), eventCancelCmd(c), eraseCmd(c))
	return events
}

func publishCmd(c *kit.CLI) *cobra.Command {
	var ev client.Event
	var data, lines string
	var terminal bool
	var headers []string
	publish := &cobra.Command{
		Use:   "publish",
		Short: "Publish an event or a file of events",
		Long: `Publish an event. Its data comes from --data, a file (@FILE) or standard input, and is
preserved byte for byte. Exit code 0 means that the server has stored the event.

--lines publishes a file with one event per line, in the format of POST /v1/events.
Rejected lines are reported on standard error, the other lines are still published, and
the exit code is 1. With --json, each line prints {"line","id","duplicate","deliveries"}
or {"line","error"}, and totals go to standard error. Events that have an ID are
deduplicated, so it is safe to publish them again.

The file may also be a JSON array of events or indented JSON, up to 64 MiB. Reported
positions then count events, and an event that spans lines loses its indentation.`,
		Example: "  surehook events publish --tenant acme --type order.paid --data '{\"total\":42}'\n  surehook events publish --tenant acme --type order.paid < body.json\n  surehook events publish --lines events.jsonl",
		Args:    kit.Exactly(),
		RunE: c.Through(func(ctx context.Context, api *client.Client, _ []string) error {
			if lines != "" {
				return publishLines(ctx, c, api, lines)
			}
			var err error
			if ev.Headers, err = kit.ParseHeaders(headers); err != nil {
				return err
			}
			return publish(ctx, c, api, ev, data, terminal)
		}),
	}
	f := publish.Flags()
	f.StringVar(&ev.Type, "type", "", "event type, such as order.paid")
	f.StringVar(&data, "data", "-", "event data: JSON, @FILE, or - for standard input")
	f.StringVar(&ev.ID, "id", "", "event ID, used for deduplication (default: generated)")
	f.StringVar(&ev.TenantID, "tenant", "", "the customer whose endpoints receive the event")
	f.BoolVar(&ev.Platform, "platform", false, "the event belongs to no customer, and only platform endpoints receive it")
	f.StringVar(&ev.IdentityID, "identity", "", "identity that the event belongs to, such as a user or mailbox")
	f.StringVar(&ev.Owner, "owner", "", "ordering key; events with the same owner form a sequence")
	f.StringArrayVar(&ev.Subjects, "subject", nil, "resource that the event is about; may be repeated")
	f.StringArrayVar(&ev.WebhookIDs, "endpoint", nil, "send only to this endpoint, by ID or uid; may be repeated")
	f.StringVar(&ev.OccurredAt, "occurred-at", "", "time of the event in RFC 3339 format (default now)")
	f.StringVar(&ev.DeliverAt, "deliver-at", "", "deliver at this time, or after this duration (2h, 7d); at most 30 days ahead")
	f.StringArrayVar(&headers, "header", nil, "header to send with the event, as 'Name: value'; may be repeated")
	f.BoolVar(&terminal, "terminal", false, "mark the event as the last about its first subject, which ends the sentinels that watch it")
	f.StringVar(&lines, "lines", "", "publish a file of JSON lines, or a JSON array; - for standard input")
	for _, one := range []string{"type", "data", "id", "tenant", "platform", "identity", "owner", "subject", "endpoint", "occurred-at", "deliver-at", "header", "terminal"} {
		publish.MarkFlagsMutuallyExclusive("lines", one) // a line says it all itself
	}
	publish.MarkFlagsMutuallyExclusive("terminal", "deliver-at") // sentinels ignore scheduled events
	publish.MarkFlagsMutuallyExclusive("terminal", "endpoint")
	publish.MarkFlagsMutuallyExclusive("terminal", "header") // a terminal event is a CloudEvent
	c.GroupFlags(publish, "tenant type data id lines",
		kit.Flags("Routing and order", "platform endpoint webhook subject identity owner terminal"),
		kit.Flags("Times and headers", "deliver-at occurred-at header"))
	return publish
}

func publish(ctx context.Context, c *kit.CLI, api *client.Client, ev client.Event, data string, terminal bool) error {
	if ev.Type == "" {
		return kit.Usage("--type is required")
	}
	send := api.Publish
	if terminal {
		if len(ev.Subjects) == 0 {
			return kit.Usage("--terminal requires --subject")
		}
		send = api.PublishTerminal
	}
	if data == "-" && c.Env.StdinTerminal {
		return kit.Usage("missing event data: use --data or pipe it to standard input")
	}
	if ev.OccurredAt != "" {
		at, err := parse.Time(ev.OccurredAt)
		if err != nil {
			return kit.Usage("--occurred-at %s", err)
		}
		ev.OccurredAt = at.Format(time.RFC3339Nano)
	}
	var err error
	if ev.DeliverAt, err = deliveryTime(ev.DeliverAt, time.Now()); err != nil {
		return err
	}
	if ev.Data, err = c.Input("data", data); err != nil {
		return err
	}
	r, err := send(ctx, ev)
	if err != nil {
		return err
	}
	if err := printReceipt(c, r); err != nil {
		return err
	}
	if r.Deliveries == 0 && !r.Duplicate {
		deliveries.ExplainNoDelivery(ctx, c, api, ev.TenantID, r.ID)
	}
	return nil
}

func printReceipt(c *kit.CLI, r client.Receipt) error {
	if c.JSON {
		return c.Out.Value(r)
	}
	if r.Duplicate {
		c.Out.Line("%s was already published%s", r.ID, storedSchedule(r))
		return nil
	}
	c.Out.Line("%s accepted, %s", r.ID, kit.Plural(r.Deliveries, "delivery", "deliveries"))
	return nil
}

func eventListCmd(c *kit.CLI) *cobra.Command {
	var f client.EventFilter
	var since, until kit.When
	var limit int
	cc := &cobra.Command{
		Use: "list", Short: "List events, newest first", Args: kit.Exactly(),
		RunE: c.Through(func(ctx context.Context, api *client.Client, _ []string) error {
			f.Since = since.Time
			f.Until = until.Time
			f.Limit = kit.PageSize(limit)
			f.Status = deliveries.StatusFilter(f.Status)
			none := "no events; publish one with surehook events publish"
			if f != (client.EventFilter{Page: f.Page}) {
				none = "no events match the filters"
			}
			if f.TenantID != "" && f.Search != "" {
				none += "; to find an event with another tenant or none, search without --tenant"
			}
			found := false
			err := kit.List(c, api.Events(ctx, f), kit.Listing[client.Event]{Limit: limit, None: none,
				Fit:  kit.Fit{Omit: []string{"IDENTITY", "OWNER", "ACCEPTED", "TENANT"}, Shorten: []string{"TYPE"}},
				Head: []string{"ID", "TYPE", "TENANT", "ACCEPTED", "DELIVERIES", "OWNER", "IDENTITY"}, Row: func(e client.Event) []kit.Cell {
					found = true
					return []kit.Cell{kit.Text(e.ID), kit.Text(e.Type), kit.Optional(e.TenantID), kit.Stamp(&e.CreatedAt), outcome(c, e),
						kit.Optional(e.Owner), kit.Optional(e.IdentityID)}
				}})
			if err != nil {
				return deliveries.ExplainStatusFilter(err, f.Status, "pending", "succeeded", "failed", "skipped", "scheduled", "canceled")
			}
			if !found {
				hintEmptySearch(ctx, c, api, f)
			}
			return nil
		}),
	}
	fl := cc.Flags()
	fl.StringVar(&f.TenantID, "tenant", "", "filter by tenant")
	fl.StringVar(&f.Type, "type", "", "filter by event type or prefix, such as order.*")
	fl.StringVar(&f.Search, "search", "", "only events with this text in their data, owner or identity")
	fl.StringVar(&f.Subject, "subject", "", "filter by subject")
	fl.StringVar(&f.WebhookID, "endpoint", "", "only events with a delivery to this endpoint")
	fl.StringVar(&f.Status, "status", "", "filter by delivery status (pending, succeeded or failed, which the API calls dead), or list the events that were skipped by a disabled endpoint, scheduled or canceled")
	fl.Var(&since, "since", "accepted at or after this time, date or duration ago (24h)")
	fl.Var(&until, "until", "accepted before this time, date or duration ago")
	kit.Offer(cc, "status", "pending", "succeeded", "failed", "dead", "skipped", "scheduled", "canceled")
	kit.LimitFlag(cc, &limit, 50)
	return cc
}

func eventGetCmd(c *kit.CLI) *cobra.Command {
	var showDeliveries, showAttempts, showEndpoints bool
	var tenant string
	get := func(ctx context.Context, api *client.Client, id string) error {
		if showDeliveries {
			return deliveries.ShowEventDeliveries(ctx, c, api, tenant, id, 0)
		}
		if showAttempts || showEndpoints || !c.JSON { // the event's JSON lists the other tenants itself
			if err := deliveries.RefuseSharedID(ctx, api, tenant, id); err != nil {
				return err
			}
		}
		switch {
		case showEndpoints:
			return deliveries.ShowEventEndpoints(ctx, c, api, tenant, id)
		case showAttempts:
			return kit.List(c, api.TenantEventAttempts(ctx, tenant, id), deliveries.AttemptListing(0, "EVENT", "no attempts for this event yet; see --deliveries"))
		}
		return showEvent(ctx, c, api, tenant, id)
	}
	cc := &cobra.Command{
		Use: "get ID...", Short: "Show an event, and which endpoints got it",
		Long: `Show an event, and which endpoints got it. With several IDs, show each in turn, and stop
at the first error.

--json prints one line for each event, which events publish --lines accepts. The data
is preserved byte for byte, except that data that spans lines is compacted.`,
		Args: func(cc *cobra.Command, args []string) error { return kit.Exactly("ID")(cc, args[:min(len(args), 1)]) },
		RunE: c.Through(func(ctx context.Context, api *client.Client, ids []string) error {
			for i, id := range ids {
				if i > 0 && !c.JSON {
					c.Out.Line("")
				}
				if err := get(ctx, api, id); err != nil {
					if len(ids) > 1 {
						c.Say("Stopped at ID %d of %d.", i+1, len(ids))
					}
					return err
				}
			}
			return nil
		}),
	}
	cc.Flags().StringVar(&tenant, "tenant", "", "the event's tenant, if several tenants use its ID")
	cc.Flags().BoolVar(&showDeliveries, "deliveries", false, "list the event's deliveries")
	cc.Flags().BoolVar(&showAttempts, "attempts", false, "list the event's attempts")
	cc.Flags().BoolVar(&showEndpoints, "endpoints", false, "list the event's result at each endpoint in its scope, or why the endpoint got nothing")
	cc.MarkFlagsMutuallyExclusive("deliveries", "attempts", "endpoints")
	return cc
}

func showEvent(ctx context.Context, c *kit.CLI, api *client.Client, tenant, id string) error {
	ev, err := api.TenantEvent(ctx, tenant, id)
	if err != nil {
		return err
	}
	if c.JSON {
		return printEvent(c.Out, ev)
	}
	if ev.Status == "canceled" {
		deliveries.ShowCanceled(c)
		return printEventFields(c, ev)
	}
	endpoints, readErr := deliveries.ReadEventEndpoints(ctx, api, tenant, id)
	if readErr == nil {
		deliveries.ShowOutcome(c, endpoints)
	}
	if err := printEventFields(c, ev); err != nil {
		return err
	}
	c.Out.Line("")
	if readErr != nil { // the event itself is still worth showing
		return readErr
	}
	return deliveries.ListEventEndpoints(ctx, c, api, tenant, id, endpoints)
}

func printEventFields(c *kit.CLI, ev client.Event) error {
	return c.Out.Fields("id", ev.ID, "type", ev.Type, "tenant", ev.TenantID, "same id at", strings.Join(ev.OtherTenants, ", "),
		"identity", ev.IdentityID, "owner", ev.Owner, "sequence", kit.Ordinal(ev.Sequence),
		"subjects", kit.Printable(strings.Join(ev.Subjects, ", ")), "occurred", kit.Moment(ev.OccurredAt), "accepted", kit.Moment(ev.CreatedAt),
		"status", ev.Status, "deliver at", kit.Moment(ev.DeliverAt), "canceled", kit.Moment(ev.CanceledAt), "headers", kit.HeaderList(ev.Headers),
		"only for", strings.Join(ev.WebhookIDs, ", "), "data", dataText(ev), "erased", erasedWord(ev.Erased))
}

// dataText returns an event's data, or says why the server withheld it.
func dataText(ev client.Event) string {
	if ev.DataUnavailable != "" {
		return "withheld: this key lacks the permission that the event's type requires"
	}
	return kit.PrintableJSON(ev.Data)
}

// erasedWord says that an event's data is gone.
func erasedWord(erased bool) string {
	if erased {
		return "yes, permanently"
	}
	return ""
}

// outcome returns the cell with an event's schedule, or else the results of its deliveries.
func outcome(c *kit.CLI, e client.Event) kit.Cell {
	if f := e.Deliveries; e.Status == "scheduled" && f != nil && f.Pending == 0 && f.Dead+f.Canceled > 0 {
		e.Status = "" // nothing is left to send at its time
	}
	cell := kit.Optional(cmp.Or(scheduleSummary(e), fate(c, e.Deliveries)))
	if e.Status == "scheduled" {
		cell.Brief = "scheduled, " + kit.Stamp(&e.DeliverAt).Brief
	}
	return cell
}

// fate says in words what became of an event.
func fate(c *kit.CLI, f *client.Fate) string {
	var out []string
	if f != nil {
		for _, x := range []struct {
			n    int
			what string
		}{{f.Succeeded, "succeeded"}, {f.Pending, "pending"}, {f.Dead, c.Out.Wording("dead", "failed")}, {f.Canceled, "canceled"}, {f.Disabled, "skipped (endpoint was disabled)"}, {f.Replaying, "being replayed"}} {
			if x.n > 0 {
				out = append(out, count.Of(x.n, f.More).String()+" "+x.what)
			}
		}
	}
	return strings.Join(out, ", ")
}
