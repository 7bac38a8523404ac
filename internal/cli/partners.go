package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
)

func (c *cmd) partnersCmd() *cobra.Command {
	partners := &cobra.Command{Use: "partners", Short: "Manage partners, which group tenants", RunE: group}
	get := &cobra.Command{
		Use: "get ID", Short: "Show a partner", Args: exactly("ID"),
		RunE: c.through(func(ctx context.Context, api *client.Client, args []string) error {
			p, err := api.Partner(ctx, args[0])
			if err != nil {
				return err
			}
			return c.partner(p)
		}),
	}
	all := &cobra.Command{
		Use: "list", Short: "List registered partners", Args: exactly(),
		RunE: c.through(func(ctx context.Context, api *client.Client, _ []string) error {
			return list(c, api.Partners(ctx), listing[client.Partner]{none: "no registered partners; add one with surehook partners put (optional)",
				head: []string{"ID", "NAME", "STATUS", "UPDATED"}, row: func(p client.Partner) []cell {
					return []cell{text(p.ID), optional(printable(p.Name)), state(p.Status), stamp(&p.UpdatedAt)}
				}})
		}),
	}
	remove := &cobra.Command{
		Use: "delete ID", Short: "Delete a partner's name and suspension, keeping its endpoints and tenants", Args: exactly("ID"),
		RunE: c.through(func(ctx context.Context, api *client.Client, args []string) error {
			if err := api.DeletePartner(ctx, args[0]); err != nil {
				return err
			}
			return c.did(args[0], "deleted")
		}),
	}
	partners.AddCommand(c.partnerPutCmd(), get, all, remove)
	return partners
}

func (c *cmd) partner(p client.Partner) error {
	if c.json {
		return c.out.value(p)
	}
	return c.out.fields("id", p.ID, "name", printable(p.Name), "status", p.Status, "created", moment(p.CreatedAt), "updated", moment(p.UpdatedAt))
}

func (c *cmd) partnerPutCmd() *cobra.Command {
	var name, status string
	put := &cobra.Command{
		Use:   "put ID",
		Short: "Create, update, suspend or reactivate a partner",
		Long: `Create, update, suspend or reactivate a partner. Omitted flags keep their current values.

While a partner is suspended, its endpoints and its tenants' endpoints receive only test
events. Deliveries are held and resume within a minute of reactivation. Deliveries that
are then outside the replay window become dead letters.`,
		Example: "  surehook partners put hub --status suspended\n  surehook partners put hub --status active",
		Args:    exactly("ID"),
	}
	f := put.Flags()
	f.StringVar(&name, "name", "", "display name")
	f.StringVar(&status, "status", "", "active or suspended")
	offer(put, "status", "active", "suspended")
	put.RunE = c.through(func(ctx context.Context, api *client.Client, args []string) error {
		stored, err := stored(f, []string{"name"}, func() (client.Partner, error) { return api.Partner(ctx, args[0]) })
		if err != nil {
			return err
		}
		keep(f, "name", &name, stored.Name)
		p, err := api.PutPartner(ctx, args[0], name, status)
		if err != nil {
			return err
		}
		return c.partner(p)
	})
	return put
}
