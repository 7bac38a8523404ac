package access

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// AuditCmd returns the audit command.
func AuditCmd(c *kit.CLI) *cobra.Command {
	var tenant string
	var limit int
	audit := &cobra.Command{
		Use:   "audit",
		Short: "List audit log entries, newest first",
		Long: `List changes to endpoints, API keys, tenants and event types, newest first, with the
key that made each change. Requires a platform key with the admin permission.`,
		Example: "  surehook audit --limit 10\n  surehook audit --tenant acme --json",
		Args:    kit.Exactly(),
		RunE: c.Through(func(ctx context.Context, api *client.Client, _ []string) error {
			none := "the audit log is empty"
			if tenant != "" {
				none = "no audit log entries for this tenant"
			}
			return kit.List(c, api.AuditLog(ctx, tenant, client.Page{Limit: kit.PageSize(limit)}), kit.Listing[client.AuditEntry]{Limit: limit, None: none,
				Fit:  kit.Fit{Below: "DETAILS", Omit: []string{"TENANT"}},
				Head: []string{"TIME", "ACTOR", "ACTION", "TARGET", "TENANT", "DETAILS"}, Row: func(e client.AuditEntry) []kit.Cell {
					return []kit.Cell{kit.Stamp(&e.At), kit.Text(e.Actor), kit.Text(e.Action), kit.Text(kit.Printable(e.Target)), kit.Optional(kit.Deref(e.TenantID)), kit.Optional(kit.PrintableJSON(e.Details))}
				}})
		}),
	}
	audit.Flags().StringVar(&tenant, "tenant", "", "filter by tenant")
	kit.LimitFlag(audit, &limit, 50)
	return audit
}
