package cli

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
)

func (c *cmd) keysCmd() *cobra.Command {
	keys := &cobra.Command{Use: "keys", Short: "Manage API keys", RunE: group}
	var in client.KeyInput
	create := &cobra.Command{
		Use:     "create",
		Short:   "Create an API key and print it once",
		Example: "  surehook keys create --name shop --tenant acme --permission events:write,read",
		Args:    exactly(),
		RunE: c.through(func(ctx context.Context, api *client.Client, _ []string) error {
			k, err := api.CreateKey(ctx, in)
			if err != nil {
				return err
			}
			c.warnAll(k.Warnings)
			if c.json {
				return c.out.value(k)
			}
			return c.out.fields("id", k.ID, "name", k.Name, "tenant", deref(k.TenantID), "partner", deref(k.PartnerID), "permissions", strings.Join(k.Permissions, ", "), "key (shown once)", k.Key)
		}),
	}
	create.Flags().StringVar(&in.Name, "name", "", "name of the key")
	create.Flags().StringVar(&in.TenantID, "tenant", "", "restrict the key to this tenant (default: a platform key)")
	create.Flags().StringVar(&in.PartnerID, "partner", "", "restrict the key to this partner and its tenants")
	create.Flags().StringSliceVar(&in.Permissions, "permission", nil, "events:write, events:pull, webhooks:manage, webhooks:reveal, read, admin, portal:create, catalog:write, or a permission that an event type requires (required)")
	_ = create.MarkFlagRequired("permission") // it is declared above
	offer(create, "permission", "events:write", "events:pull", "webhooks:manage", "webhooks:reveal", "read", "admin", "portal:create", "catalog:write")
	all := &cobra.Command{
		Use: "list", Short: "List API keys", Args: exactly(),
		RunE: c.through(func(ctx context.Context, api *client.Client, _ []string) error {
			return list(c, api.Keys(ctx), listing[client.Key]{none: "no keys",
				head: []string{"ID", "NAME", "ENDS IN", "TENANT", "PARTNER", "PERMISSIONS", "CREATED", "LAST USED", "REVOKED"}, row: func(k client.Key) []cell {
					return []cell{text(k.ID), optional(printable(k.Name)), text(k.Hint), optional(deref(k.TenantID)), optional(deref(k.PartnerID)), text(strings.Join(k.Permissions, ",")),
						stamp(&k.CreatedAt), stamp(k.LastUsedAt), stamp(k.RevokedAt)}
				}})
		}),
	}
	revoke := &cobra.Command{
		Use: "revoke ID", Short: "Revoke an API key, effective within seconds", Args: exactly("ID"),
		RunE: c.through(func(ctx context.Context, api *client.Client, args []string) error {
			if err := api.RevokeKey(ctx, args[0]); err != nil {
				return err
			}
			return c.did(args[0], "revoked")
		}),
	}
	keys.AddCommand(create, all, revoke)
	return keys
}
