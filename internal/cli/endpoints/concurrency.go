package endpoints

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/text/parse"
)

// concurrencyFlag is the value of --concurrency. Both "0" and "adaptive" remove the cap.
type concurrencyFlag struct{ limit int }

func (f *concurrencyFlag) String() string { return strconv.Itoa(f.limit) }

func (f *concurrencyFlag) Type() string { return "adaptive|n" }

// Set implements pflag.Value.
func (f *concurrencyFlag) Set(s string) (err error) {
	s = strings.ToLower(parse.Trim(s))
	f.limit = 0
	if s != "0" {
		f.limit, err = config.ParseConcurrency(s)
	}
	return err
}

func describeConcurrency(w client.Webhook) string {
	n := strconv.Itoa(w.Effective.Concurrency)
	switch {
	case w.AdaptiveConcurrency:
		return "adaptive"
	case w.Limits.Concurrency == 0:
		return n + " (default)"
	}
	return n
}

func hookConcurrencyCmd(c *kit.CLI) *cobra.Command {
	var all, overwrite bool
	cc := &cobra.Command{
		Use:   "concurrency adaptive|N (ID... | --all)",
		Short: "Switch endpoints to adaptive concurrency or to a fixed cap",
		Long: `Set how many requests may be in flight to an endpoint. N, from 1 to 256, is a hard
cap over all nodes. "adaptive" or 0 removes the cap, so that the limit follows the receiver's
capacity unless the server has a fixed --default-concurrency.

--all skips pull endpoints, and keeps explicitly set caps unless --overwrite is given.
If the command is interrupted, run it again.`,
		Example: "  surehook endpoints concurrency adaptive --all --overwrite\n  surehook endpoints concurrency 4 whk_…",
	}
	cc.Flags().BoolVar(&all, "all", false, "change every endpoint that has no explicitly set cap")
	cc.Flags().BoolVar(&overwrite, "overwrite", false, "with --all: also replace explicitly set caps")
	var value concurrencyFlag
	cc.Args = func(_ *cobra.Command, args []string) (err error) {
		if len(args) == 0 {
			return kit.Usage("missing concurrency: adaptive, or a number from 1 to 256")
		}
		switch err = value.Set(args[0]); {
		case err != nil:
			return kit.Usage("concurrency %q %v", args[0], err)
		case all == (len(args) > 1):
			return kit.Usage("give either endpoint IDs or --all")
		case overwrite && !all:
			return kit.Usage("--overwrite requires --all")
		}
		return nil
	}
	cc.RunE = c.Through(func(ctx context.Context, api *client.Client, args []string) (err error) {
		ids := args[1:]
		if all {
			if ids, err = endpointsToSwitch(ctx, c, api, value.limit, overwrite); err != nil {
				return err
			}
		}
		return setConcurrency(ctx, c, api, ids, value.limit)
	})
	return cc
}

// endpointsToSwitch returns the IDs of the endpoints that --all changes.
func endpointsToSwitch(ctx context.Context, c *kit.CLI, api *client.Client, limit int, overwrite bool) ([]string, error) {
	var ids []string
	kept := 0
	for w, err := range api.Webhooks(ctx, client.WebhookFilter{}) {
		switch {
		case err != nil:
			return nil, err
		case w.Target == "pull", w.Limits.Concurrency == limit:
		case w.Limits.Concurrency > 0 && !overwrite:
			kept++
		default:
			ids = append(ids, w.ID)
		}
	}
	if kept > 0 {
		c.Hint("Endpoints that keep an explicitly set cap: %d. Add --overwrite to change them too.", kept)
	}
	return ids, nil
}

// setConcurrency updates the endpoints in order.
func setConcurrency(ctx context.Context, c *kit.CLI, api *client.Client, ids []string, limit int) error {
	var changed []client.Webhook
	bulk := kit.Bulk{Status: func() string { return fmt.Sprintf("%d of %d endpoints changed", len(changed), len(ids)) }, Result: func() error {
		return kit.List(c, kit.Each(changed), kit.Listing[client.Webhook]{None: "no endpoints to change", Head: []string{"ID", "CONCURRENCY", "URL"},
			Fit: kit.Fit{Shorten: []string{"URL"}},
			Row: func(w client.Webhook) []kit.Cell {
				return []kit.Cell{kit.Text(w.ID), kit.Text(describeConcurrency(w)), kit.Text(w.URL)}
			}})
	}}
	return c.RunBulk(bulk, func(run *kit.BulkRun) error {
		return run.InGroups(ids, 1, func(ids []string) error {
			w, err := api.UpdateWebhook(ctx, ids[0], client.WebhookPatch{Concurrency: &limit})
			if err == nil {
				changed = append(changed, w)
			}
			return err
		})
	})
}
