package deliveries

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
	"github.com/surehook/surehook/internal/core/text/shell"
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

const lettersPerRequest = 100

// each100 does something to the dead letters that are named, or to all that are
// selected, in steps of what one request may name.
func each100(ctx context.Context, api *client.Client, d *deadFlags, ids []string, do func([]string) error) error {
	switch {
	case len(ids) > 0 && d.any():
		return kit.Usage("specify either IDs of failed deliveries or filter flags, not both")
	case len(ids) == 0 && !d.any():
		return kit.Usage("specify IDs of failed deliveries or a filter, such as --endpoint ID (or --subscriber ID for a relay)")
	case len(ids) > 0:
		for chunk := range slices.Chunk(ids, lettersPerRequest) {
			if err := do(chunk); err != nil {
				return err
			}
		}
		return nil
	}
	for letter, err := range api.DeadLetters(ctx, d.filter()) {
		if err != nil {
			return err
		}
		if ids = append(ids, letter.ID); len(ids) == lettersPerRequest {
			if err := do(ids); err != nil {
				return err
			}
			ids = ids[:0]
		}
	}
	if len(ids) == 0 {
		return nil
	}
	return do(ids)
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

func deadReplayCmd(c *kit.CLI) *cobra.Command {
	var d deadFlags
	replay := &cobra.Command{Use: "replay ID…", Short: "Replay failed deliveries by ID or filter",
		Long: `Replay failed deliveries. With a filter, the command queues all that it can, oldest event
first, and reports the others by reason. With IDs, it queues all of them or none.`,
		Example: "  surehook dead-letters replay ded_7 ded_8\n  surehook dead-letters replay --endpoint whk_… --since 24h\n  surehook dead-letters replay --subscriber siem"}
	replay.RunE = throughRelay(c, &d, func(ctx context.Context, api *client.Client, args []string) error {
		if len(args) == 0 && d.any() {
			return replayMatching(ctx, c, api, d.filter())
		}
		if len(args) > lettersPerRequest { // oldest first, for ordered endpoints
			slices.SortFunc(args, func(a, b string) int { return cmp.Or(len(a)-len(b), cmp.Compare(a, b)) })
		}
		var sum client.Queued
		err := each100(ctx, api, &d, args, func(ids []string) error {
			q, err := api.ReplayDeadLetters(ctx, ids)
			sum.Queued, sum.InProgress = sum.Queued+q.Queued, sum.InProgress+q.InProgress
			sum.Filtered += q.Filtered
			return err
		})
		if err != nil {
			return err
		}
		if c.JSON {
			return c.Out.Value(sum)
		}
		c.Out.Line("%s queued", kit.Plural(sum.Queued, "delivery", "deliveries"))
		if sum.Filtered > 0 {
			c.Out.Line("%s not replayed: rejected by the endpoint's filter", failedDeliveries(c, sum.Filtered))
		}
		return nil
	})
	d.add(replay)
	return replay
}

// replayMatching fails only if disabled endpoints kept it from queuing anything.
func replayMatching(ctx context.Context, c *kit.CLI, api *client.Client, f client.DeadLetterFilter) error {
	result, err := api.ReplayMatchingDeadLetters(ctx, f)
	if err != nil {
		return err
	}
	var filtered int
	var disabled string
	for _, s := range result.Skipped {
		switch s.Reason {
		case "filtered":
			filtered += s.Count
		case "endpoint_disabled":
			disabled = s.WebhookID
		}
	}
	if c.JSON {
		err = c.Out.Value(struct {
			client.BulkReplay
			Filtered int `json:"filtered,omitempty"`
		}{result, filtered})
	} else {
		c.Out.Line("%s queued", kit.Plural(result.Queued, "delivery", "deliveries"))
		for _, s := range result.Skipped {
			reason := s.Message
			if s.WebhookID != "" {
				reason += " (" + s.WebhookID + ")"
			}
			c.Out.Line("%s not replayed: %s", failedDeliveries(c, s.Count), reason)
		}
	}
	if result.Queued == 0 && disabled != "" {
		return kit.Fail(kit.ExitFailed, disabledRemedy(ctx, api, disabled), "nothing was replayed: the endpoint %s is disabled", disabled)
	}
	return err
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
	return enable
}

func deadDiscardCmd(c *kit.CLI) *cobra.Command {
	var d deadFlags
	discard := &cobra.Command{Use: "discard ID…", Short: "Discard failed deliveries by ID or filter, keeping their attempts"}
	discard.RunE = throughRelay(c, &d, func(ctx context.Context, api *client.Client, args []string) error {
		gone := 0
		err := each100(ctx, api, &d, args, func(ids []string) error {
			n, err := api.DiscardDeadLetters(ctx, ids)
			gone += n
			return err
		})
		if err != nil {
			return err
		}
		if c.JSON {
			return c.Out.Value(map[string]int{"discarded": gone})
		}
		c.Out.Line("%s discarded", failedDeliveries(c, gone))
		return nil
	})
	d.add(discard)
	return discard
}
