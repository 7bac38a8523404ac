package deliveries

import (
	"context"
	"errors"
	"net/http"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// DeadLettersCmd returns the dead-letters command.
func DeadLettersCmd(c *kit.CLI) *cobra.Command {
	dead := &cobra.Command{Use: "dead-letters", Short: "List, replay and discard failed deliveries", RunE: kit.Group,
		Long: `A failed delivery, or dead letter, has no retries left.

For a relay, use --subscriber. Unless --server or SUREHOOK_URL is set, the command then
connects to ` + relayURL + `. Set SUREHOOK_KEY to the relay's admin token.`}
	dead.AddCommand(deadListCmd(c), deadGetCmd(c), deadExportCmd(c), deadReplayCmd(c), deadDiscardCmd(c))
	return dead
}

// relayURL is where a relay listens that was told nothing.
const relayURL = "http://127.0.0.1:9464"

// deadFlags are the flags that select dead letters.
type deadFlags struct {
	f            client.DeadLetterFilter
	subscriber   string
	since, until kit.When
}

func (d *deadFlags) add(cc *cobra.Command) {
	cc.Flags().StringVar(&d.f.WebhookID, "endpoint", "", "filter by endpoint ID")
	cc.Flags().StringVar(&d.subscriber, "subscriber", "", "filter by relay subscriber; use ID@v2 for schema version 2")
	cc.Flags().StringVar(&d.f.TenantID, "tenant", "", "filter by tenant")
	cc.Flags().Var(&d.since, "since", "failed at or after this time, date or duration ago (24h)")
	cc.Flags().Var(&d.until, "until", "failed before this time, date or duration ago")
	cc.MarkFlagsMutuallyExclusive("endpoint", "subscriber")
}

// any tells whether anything is selected.
func (d *deadFlags) any() bool {
	return d.f.WebhookID != "" || d.subscriber != "" || d.f.TenantID != "" || !d.since.IsZero() || !d.until.IsZero()
}

// filter gives what was selected. A subscriber is an endpoint of its relay.
func (d *deadFlags) filter() client.DeadLetterFilter {
	f := d.f
	f.Since, f.Until = d.since.Time, d.until.Time
	if d.subscriber != "" {
		f.WebhookID = d.subscriber
	}
	return f
}

// throughRelay is through, at the relay's own address if a subscriber is named and
// no server is.
func throughRelay(c *kit.CLI, d *deadFlags, f func(ctx context.Context, api *client.Client, args []string) error) func(*cobra.Command, []string) error {
	return func(cc *cobra.Command, args []string) error {
		if d.subscriber != "" && c.URL == "" && c.Env.Getenv("SUREHOOK_URL") == "" {
			c.URL = relayURL
		}
		return c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			return d.refused(f(ctx, api, args))
		})(cc, args)
	}
}

// refused says a relay's refusal in a relay's words.
func (d *deadFlags) refused(err error) error {
	p, ok := errors.AsType[*client.Problem](err)
	switch {
	case !ok || d.subscriber == "":
		return err
	case p.Status == http.StatusNotFound && p.Code != "":
		return kit.Fail(kit.ExitNotFound, "use the subscriber's id from the relay configuration, or ID@v2 for schema version 2", "no such subscriber")
	case p.Status == http.StatusForbidden:
		return kit.Fail(kit.ExitRefused, "", "%s", p.Detail)
	}
	return err
}

func deadListCmd(c *kit.CLI) *cobra.Command {
	var d deadFlags
	var limit int
	all := &cobra.Command{Use: "list", Short: "List failed deliveries, newest first", Args: kit.Exactly()}
	all.RunE = throughRelay(c, &d, func(ctx context.Context, api *client.Client, _ []string) error {
		f := d.filter()
		f.Limit = kit.PageSize(limit)
		none := "no failed deliveries"
		if d.any() {
			none = "no failed deliveries match the filters"
		}
		if d.subscriber == "" {
			none += "; for deliveries that are still being retried, run surehook events list --status pending"
		}
		return kit.List(c, api.DeadLetters(ctx, f), kit.Listing[client.DeadLetter]{Limit: limit, None: none,
			Fit:  kit.Fit{Omit: []string{"ATTEMPTS", "TENANT", "TYPE"}},
			Head: []string{"ID", "EVENT", "TYPE", "ENDPOINT", "ERROR", "ATTEMPTS", "FAILED AT", "TENANT"}, Row: func(d client.DeadLetter) []kit.Cell {
				return []kit.Cell{kit.Text(d.ID), kit.Text(d.EventID), kit.Text(d.EventType), kit.Text(d.WebhookID), kit.Optional(kit.Deref(d.Error)), kit.Count(d.Attempts), kit.Stamp(&d.CreatedAt), kit.Optional(d.TenantID)}
			}})
	})
	d.add(all)
	kit.LimitFlag(all, &limit, 50)
	return all
}

func deadExportCmd(c *kit.CLI) *cobra.Command {
	var d deadFlags
	export := &cobra.Command{
		Use: "export", Short: "Export failed deliveries and their event data as JSON lines", Args: kit.Exactly(),
		Example: "  surehook dead-letters export --subscriber siem > siem.jsonl",
	}
	export.RunE = throughRelay(c, &d, func(ctx context.Context, api *client.Client, _ []string) error {
		f := d.filter()
		f.Data = true
		for letter, err := range api.DeadLetters(ctx, f) {
			if err != nil {
				return err
			}
			if err := c.Out.Value(letter); err != nil {
				return err
			}
		}
		return nil
	})
	d.add(export)
	return export
}

func deadGetCmd(c *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use: "get ID", Short: "Show a failed delivery", Args: kit.Exactly("ID"),
		Example: "  surehook dead-letters get ded_…\n  surehook events get EVENT --attempts    # list the event's attempts",
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			d, err := api.DeadLetter(ctx, args[0])
			if err != nil {
				return err
			}
			if c.JSON {
				return c.Out.Value(d)
			}
			status := ""
			if d.HTTPStatus != 0 {
				status = strconv.Itoa(d.HTTPStatus)
			}
			return c.Out.Fields("id", d.ID, "event", d.EventID, "tenant", d.TenantID, "type", d.EventType, "endpoint", d.WebhookID, "error", kit.Deref(d.Error), "HTTP status", status,
				"attempts", strconv.Itoa(d.Attempts), "failed at", kit.Moment(d.CreatedAt))
		}),
	}
}
