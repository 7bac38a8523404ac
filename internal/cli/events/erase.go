package events

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

func eraseCmd(c *kit.CLI) *cobra.Command {
	var e client.Erasure
	var yes bool
	cc := &cobra.Command{
		Use:   "erase [ID...]",
		Short: "Permanently erase event data by ID, identity or tenant",
		Long: `Permanently erase event data and receivers' responses, by event ID, identity or tenant.
Pending deliveries fail with event_unavailable and cannot be replayed. Event metadata
and delivery results are kept, unless you add --delete. Erasing a whole tenant also
removes its identities, owners and subjects. Existing backups still contain the data.`,
		Example: "  surehook events erase evt_01JD… --yes\n  surehook events erase --tenant acme --identity mbx_7 --yes\n  surehook events erase --tenant acme --yes",
		Args:    cobra.ArbitraryArgs,
	}
	f := cc.Flags()
	f.StringVar(&e.TenantID, "tenant", "", "erase all of this tenant's events, or restrict IDs or --identity to this tenant")
	f.StringVar(&e.IdentityID, "identity", "", "erase this identity's events; needs --tenant unless they have no tenant")
	f.BoolVar(&e.Delete, "delete", false, "also delete the tenant's events themselves and their delivery history, to free space")
	f.BoolVar(&yes, "yes", false, "confirm the erasure, which cannot be undone")
	cc.RunE = c.Through(func(ctx context.Context, api *client.Client, args []string) error {
		if len(args) > 0 { // the server refuses an empty list
			e.IDs = args
		}
		switch {
		case len(args) == 0 && e.TenantID == "" && e.IdentityID == "":
			return kit.Usage("specify event IDs, --identity or --tenant")
		case !yes:
			return kit.Usage("erasing cannot be undone; add --yes to confirm")
		}
		return erase(ctx, c, api, e)
	})
	return cc
}

// erase goes on until all is done. Interrupted, it can be repeated.
func erase(ctx context.Context, c *kit.CLI, api *client.Client, e client.Erasure) error {
	var sum client.Erased
	status := func() string {
		return kit.Plural(sum.Events, "event", "events") + " erased, " + kit.Plural(sum.Deliveries, "delivery", "deliveries") + " stopped"
	}
	return c.RunBulk(kit.Bulk{Status: status, Result: func() error { return c.Print(sum, status()) }}, func(run *kit.BulkRun) error {
		send := func(ids []string) error {
			step := e
			step.IDs = ids
			for {
				got, err := api.Erase(ctx, step)
				if err != nil {
					return err
				}
				sum.Events, sum.Deliveries = sum.Events+got.Events, sum.Deliveries+got.Deliveries
				run.Advance()
				if step.Next = got.Next; step.Next == "" {
					return nil
				}
			}
		}
		if e.IDs == nil {
			return send(nil)
		}
		return run.InGroups(e.IDs, kit.IDsPerRequest, send)
	})
}
