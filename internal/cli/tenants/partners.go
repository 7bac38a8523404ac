package tenants

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// PartnersCmd returns the partners command.
func PartnersCmd(c *kit.CLI) *cobra.Command {
	partners := &cobra.Command{Use: "partners", Short: "Manage partners, which group tenants", RunE: kit.Group}
	get := &cobra.Command{
		Use: "get ID", Short: "Show a partner", Args: kit.Exactly("ID"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			p, err := api.Partner(ctx, args[0])
			if err != nil {
				return err
			}
			return partner(c, p)
		}),
	}
	all := &cobra.Command{
		Use: "list", Short: "List registered partners", Args: kit.Exactly(),
		RunE: c.Through(func(ctx context.Context, api *client.Client, _ []string) error {
			return kit.List(c, api.Partners(ctx), kit.Listing[client.Partner]{None: "no registered partners; add one with surehook partners put (optional)",
				Fit:  kit.Fit{Shorten: []string{"NAME"}},
				Head: []string{"ID", "NAME", "STATUS", "UPDATED"}, Row: func(p client.Partner) []kit.Cell {
					return []kit.Cell{kit.Text(p.ID), kit.Optional(kit.Printable(p.Name)), kit.State(p.Status), kit.Stamp(&p.UpdatedAt)}
				}})
		}),
	}
	remove := &cobra.Command{
		Use: "delete ID", Short: "Delete a partner that has no API keys, endpoints or tenants", Args: kit.Exactly("ID"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			if err := api.DeletePartner(ctx, args[0]); err != nil {
				return err
			}
			return c.Did(args[0], "deleted")
		}),
	}
	partners.AddCommand(partnerPutCmd(c), get, all, remove)
	return partners
}

func partner(c *kit.CLI, p client.Partner) error {
	if c.JSON {
		return c.Out.Value(p)
	}
	return c.Out.Fields("id", p.ID, "name", kit.Printable(p.Name), "status", p.Status, "created", kit.Moment(p.CreatedAt), "updated", kit.Moment(p.UpdatedAt))
}

func partnerPutCmd(c *kit.CLI) *cobra.Command {
	var name, status string
	put := &cobra.Command{
		Use:   "put ID",
		Short: "Create, update, suspend or reactivate a partner",
		Long: `Create, update, suspend or reactivate a partner. Omitted flags keep their current values.

While a partner is suspended, its endpoints and its tenants' endpoints receive only test
events. Deliveries are held and resume within a minute of reactivation. Deliveries that
are then outside the replay window become failed deliveries.`,
		Example: "  surehook partners put hub --status suspended\n  surehook partners put hub --status active",
		Args:    kit.Exactly("ID"),
	}
	f := put.Flags()
	f.StringVar(&name, "name", "", "display name")
	f.StringVar(&status, "status", "", "active or suspended")
	kit.Offer(put, "status", "active", "suspended")
	put.RunE = c.Through(func(ctx context.Context, api *client.Client, args []string) error {
		stored, err := kit.Stored(f, []string{"name"}, func() (client.Partner, error) { return api.Partner(ctx, args[0]) })
		if err != nil {
			return err
		}
		kit.Keep(f, "name", &name, stored.Name)
		p, err := api.PutPartner(ctx, args[0], name, status)
		if err != nil {
			return err
		}
		return partner(c, p)
	})
	return put
}
