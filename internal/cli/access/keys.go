package access

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// KeysCmd returns the keys command.
func KeysCmd(c *kit.CLI) *cobra.Command {
	keys := &cobra.Command{Use: "keys", Short: "Manage API keys", RunE: kit.Group}
	var in client.KeyInput
	create := &cobra.Command{
		Use:     "create",
		Short:   "Create an API key and print it once",
		Example: "  surehook keys create --name shop --tenant acme --permission events:write,read",
		Args:    kit.Exactly(),
		RunE: c.Through(func(ctx context.Context, api *client.Client, _ []string) error {
			k, err := api.CreateKey(ctx, in)
			if err != nil {
				return err
			}
			c.WarnAll(k.Warnings)
			if c.JSON {
				return c.Out.Value(k)
			}
			return c.Out.Fields("id", k.ID, "name", k.Name, "tenant", kit.Deref(k.TenantID), "partner", kit.Deref(k.PartnerID), "permissions", strings.Join(k.Permissions, ", "), "key (shown once)", k.Key)
		}),
	}
	create.Flags().StringVar(&in.Name, "name", "", "name of the key")
	create.Flags().StringVar(&in.TenantID, "tenant", "", "restrict the key to this tenant")
	create.Flags().StringVar(&in.PartnerID, "partner", "", "restrict the key to this partner and its tenants")
	create.Flags().BoolVar(&in.Platform, "platform", false, "let the key act for every tenant; required without --tenant or --partner")
	create.Flags().StringSliceVar(&in.Permissions, "permission", nil, "events:write, events:pull, webhooks:manage, webhooks:reveal, read, admin, portal:create, catalog:write, or a permission that an event type requires (required)")
	_ = create.MarkFlagRequired("permission") // fails only for an undeclared flag
	kit.Offer(create, "permission", "events:write", "events:pull", "webhooks:manage", "webhooks:reveal", "read", "admin", "portal:create", "catalog:write")
	all := &cobra.Command{
		Use: "list", Short: "List API keys", Args: kit.Exactly(),
		RunE: c.Through(func(ctx context.Context, api *client.Client, _ []string) error {
			return kit.List(c, api.Keys(ctx), kit.Listing[client.Key]{None: "no keys",
				Fit:  kit.Fit{Omit: []string{"CREATED", "ENDS IN", "LAST USED"}, Shorten: []string{"NAME", "PERMISSIONS"}},
				Head: []string{"ID", "NAME", "ENDS IN", "TENANT", "PARTNER", "PERMISSIONS", "CREATED", "LAST USED", "REVOKED"}, Row: func(k client.Key) []kit.Cell {
					return []kit.Cell{kit.Text(k.ID), kit.Optional(kit.Printable(k.Name)), kit.Text(k.Hint), kit.Optional(kit.Deref(k.TenantID)), kit.Optional(kit.Deref(k.PartnerID)), kit.Text(strings.Join(k.Permissions, ",")),
						kit.Stamp(&k.CreatedAt), kit.Stamp(k.LastUsedAt), kit.Stamp(k.RevokedAt)}
				}})
		}),
	}
	revoke := &cobra.Command{
		Use: "revoke ID", Short: "Revoke an API key, effective within seconds", Args: kit.Exactly("ID"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			if err := api.RevokeKey(ctx, args[0]); err != nil {
				return err
			}
			return c.Did(args[0], "revoked")
		}),
	}
	keys.AddCommand(create, all, revoke)
	return keys
}
