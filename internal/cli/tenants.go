package cli

import (
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
)

func (c *cmd) tenantsCmd() *cobra.Command {
	tenants := &cobra.Command{Use: "tenants", Short: "Manage tenants", RunE: group}
	get := &cobra.Command{
		Use: "get ID", Short: "Show a tenant", Args: exactly("ID"),
		RunE: c.through(func(ctx context.Context, api *client.Client, args []string) error {
			t, err := api.Tenant(ctx, args[0])
			if err != nil {
				return err
			}
			return c.tenant(t)
		}),
	}
	remove := &cobra.Command{
		Use: "delete ID", Short: "Delete a tenant's record, keeping its endpoints and events", Args: exactly("ID"),
		Long: "Delete a tenant's record, keeping its endpoints and events. An application of the Svix API keeps its record, without its partner and retention.",
		RunE: c.through(func(ctx context.Context, api *client.Client, args []string) error {
			if err := api.DeleteTenant(ctx, args[0]); err != nil {
				return err
			}
			return c.did(args[0], "deleted")
		}),
	}
	tenants.AddCommand(c.tenantPutCmd(), get, c.tenantListCmd(), remove)
	return tenants
}

func (c *cmd) tenantListCmd() *cobra.Command {
	var search string
	all := &cobra.Command{Use: "list", Short: "List registered tenants", Args: exactly()}
	all.Flags().StringVar(&search, "search", "", "text to find in the ID, uid or name, in any letter case")
	all.RunE = c.through(func(ctx context.Context, api *client.Client, _ []string) error {
		none := "no registered tenants; add one with surehook tenants put (optional for publishing)"
		if search != "" {
			none = "no registered tenant matches the search"
		}
		return list(c, api.SearchTenants(ctx, search), listing[client.Tenant]{
			none: none,
			head: []string{"ID", "NAME", "PARTNER", "RETENTION DAYS", "CREATED", "UID"},
			row: func(t client.Tenant) []cell {
				return []cell{text(t.ID), optional(printable(t.Name)), optional(deref(t.PartnerID)), optional(days(t.EventsDays)), stamp(&t.CreatedAt), optional(printable(t.UID))}
			},
		})
	})
	return all
}

func (c *cmd) tenant(t client.Tenant) error {
	if c.json {
		return c.out.value(t)
	}
	metadata := ""
	if t.Metadata != nil {
		metadata = describeMetadata(*t.Metadata)
	}
	contacts := ""
	if t.ContactEmails != nil {
		contacts = strings.Join(*t.ContactEmails, ", ")
	}
	return c.out.fields("id", t.ID, "uid", printable(t.UID), "name", printable(t.Name), "partner", deref(t.PartnerID), "retention days", days(t.EventsDays),
		"text bytes", ordinal(int64(t.TextBytes)), "metadata", metadata, "contact emails", contacts, "created", moment(t.CreatedAt))
}

func (c *cmd) tenantPutCmd() *cobra.Command {
	var in client.TenantInput
	var entries, contacts []string
	var cleared string
	var textBytes int
	put := &cobra.Command{
		Use:   "put ID",
		Short: "Create or update a tenant",
		Long: `Set a tenant's name, partner, retention, text limit, metadata and contacts. Omitted flags keep their current values.
To clear a value, use --name '', --partner '', --events-days 0, --text-bytes 0 or --clear.`,
		Example: "  surehook tenants put acme --name 'Acme Ltd' --partner hub",
		Args:    exactly("ID"),
	}
	f := put.Flags()
	f.StringVar(&in.Name, "name", "", "display name")
	f.StringVar(&in.PartnerID, "partner", "", "ID of the tenant's partner")
	f.IntVar(&in.EventsDays, "events-days", 0, "days to keep the tenant's events, attempts and dead letters; 0 for the server's retention")
	f.IntVar(&textBytes, "text-bytes", 0, "bytes to which the server's --text-fields are truncated in the tenant's events, up to 65536; 0 for the server's limit")
	f.StringArrayVar(&entries, "metadata", nil, metadataHelp)
	f.StringSliceVar(&contacts, "contact-email", nil, "address that gets email about failing endpoints; repeat it for up to five")
	f.StringVar(&cleared, "clear", "", "setting to remove: metadata or contact-email")
	put.MarkFlagsMutuallyExclusive("metadata", "clear")
	put.MarkFlagsMutuallyExclusive("contact-email", "clear")
	put.RunE = c.through(func(ctx context.Context, api *client.Client, args []string) error {
		var p client.TenantPatch
		if f.Changed("name") {
			p.Name = &in.Name
		}
		if f.Changed("partner") {
			p.PartnerID = &in.PartnerID
		}
		if f.Changed("events-days") {
			p.EventsDays = &in.EventsDays
		}
		if f.Changed("text-bytes") {
			p.TextBytes = &textBytes
		}
		if f.Changed("contact-email") {
			p.ContactEmails = &contacts
		}
		switch cleared {
		case "", "metadata":
		case "contact-email":
			p.ContactEmails = &[]string{}
		default:
			return usage("--clear must be metadata or contact-email")
		}
		if len(entries) > 0 || cleared == "metadata" {
			metadata, err := metadataOf(entries)
			if err != nil {
				return err
			}
			p.Metadata = &metadata
		}
		t, err := api.UpdateTenant(ctx, args[0], p)
		if err != nil {
			return err
		}
		return c.tenant(t)
	})
	return put
}

// days shows how long events are kept, where the tenant says so.
func days(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}
