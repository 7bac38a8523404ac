package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
)

func (c *cmd) auditCmd() *cobra.Command {
	var tenant string
	var limit int
	audit := &cobra.Command{
		Use:   "audit",
		Short: "List audit log entries, newest first",
		Long: `List changes to endpoints, API keys, tenants and event types, newest first, with the
key that made each change. Requires a platform key with the admin permission.`,
		Example: "  surehook audit --limit 10\n  surehook audit --tenant acme --json",
		Args:    exactly(),
		RunE: c.through(func(ctx context.Context, api *client.Client, _ []string) error {
			none := "the audit log is empty"
			if tenant != "" {
				none = "no audit log entries for this tenant"
			}
			return list(c, api.AuditLog(ctx, tenant, client.Page{Limit: limit}), listing[client.AuditEntry]{limit: limit, none: none,
				head: []string{"TIME", "ACTOR", "ACTION", "TARGET", "TENANT", "DETAILS"}, row: func(e client.AuditEntry) []cell {
					return []cell{stamp(&e.At), text(e.Actor), text(e.Action), text(printable(e.Target)), optional(deref(e.TenantID)), optional(printableJSON(e.Details))}
				}})
		}),
	}
	audit.Flags().StringVar(&tenant, "tenant", "", "filter by tenant")
	limitFlag(audit, &limit, 50)
	return audit
}
