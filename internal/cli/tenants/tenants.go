package tenants

import (
	"context"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// Cmd returns the tenants command.
func Cmd(c *kit.CLI) *cobra.Command {
	tenants := &cobra.Command{Use: "tenants", Short: "Manage tenants", RunE: kit.Group}
	get := &cobra.Command{
		Use: "get ID", Short: "Show a tenant", Args: kit.Exactly("ID"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			t, err := api.Tenant(ctx, args[0])
			if err != nil {
				return err
			}
			return tenant(c, t)
		}),
	}
	remove := &cobra.Command{
		Use: "delete ID", Short: "Delete a tenant that is offboarded and erased", Args: kit.Exactly("ID"),
		Long: `Delete a tenant's record and the records of its erased events, so that its ID can be used again.
The command is refused while the tenant has API keys, endpoints or event data. To clear single settings, use tenants put.`,
		Example: "  surehook tenants offboard acme --yes\n  surehook events erase --tenant acme --yes\n  surehook tenants delete acme",
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			if err := api.DeleteTenant(ctx, args[0]); err != nil {
				return err
			}
			return c.Did(args[0], "deleted")
		}),
	}
	tenants.AddCommand(tenantPutCmd(c), get, tenantListCmd(c), tenantOffboardCmd(c), remove)
	return tenants
}

func tenantListCmd(c *kit.CLI) *cobra.Command {
	var search string
	all := &cobra.Command{Use: "list", Short: "List registered tenants", Args: kit.Exactly()}
	all.Flags().StringVar(&search, "search", "", "text to find in the ID, uid or name, in any letter case")
	all.RunE = c.Through(func(ctx context.Context, api *client.Client, _ []string) error {
		none := "no registered tenants; add one with surehook tenants put (optional for publishing)"
		if search != "" {
			none = "no registered tenant matches the search"
		}
		return kit.List(c, api.SearchTenants(ctx, search), kit.Listing[client.Tenant]{
			None: none,
			Fit:  kit.Fit{Omit: []string{"CREATED", "RETENTION DAYS", "PARTNER", "UID"}, Shorten: []string{"NAME"}},
			Head: []string{"ID", "NAME", "PARTNER", "RETENTION DAYS", "CREATED", "UID", "STATUS"},
			Row: func(t client.Tenant) []kit.Cell {
				return []kit.Cell{kit.Text(t.ID), kit.Optional(kit.Printable(t.Name)), kit.Optional(kit.Deref(t.PartnerID)), kit.Optional(days(t.EventsDays)), kit.Stamp(&t.CreatedAt), kit.Optional(kit.Printable(t.UID)), kit.Optional(t.Status)}
			},
		})
	})
	return all
}

func tenant(c *kit.CLI, t client.Tenant) error {
	if c.JSON {
		return c.Out.Value(t)
	}
	metadata := ""
	if t.Metadata != nil {
		metadata = kit.DescribeMetadata(*t.Metadata)
	}
	contacts := ""
	if t.ContactEmails != nil {
		contacts = strings.Join(*t.ContactEmails, ", ")
	}
	return c.Out.Fields("id", t.ID, "uid", kit.Printable(t.UID), "name", kit.Printable(t.Name), "status", t.Status, "partner", kit.Deref(t.PartnerID), "retention days", days(t.EventsDays),
		"daily quota", describeQuota(t.Quota), "text bytes", kit.Ordinal(int64(t.TextBytes)), "metadata", metadata, "contact emails", contacts, "created", kit.Moment(t.CreatedAt))
}

func tenantOffboardCmd(c *kit.CLI) *cobra.Command {
	var yes bool
	offboard := &cobra.Command{
		Use: "offboard ID", Short: "Suspend a tenant and end all of its credentials and endpoints", Args: kit.Exactly("ID"),
		Long: `Suspend a tenant, revoke its API keys, end its portal sessions and tokens, and delete its endpoints
with their pending deliveries. Its record, events and usage are kept. If the command fails, repeat it.`,
		Example: "  surehook tenants offboard acme --yes",
	}
	offboard.Flags().BoolVar(&yes, "yes", false, "confirm the offboarding, which cannot be undone")
	offboard.RunE = c.Through(func(ctx context.Context, api *client.Client, args []string) error {
		if !yes {
			return kit.Usage("offboarding cannot be undone; add --yes to confirm")
		}
		var ended client.OffboardedTenant
		result := func() error {
			if c.JSON {
				return c.Out.Value(ended)
			}
			return c.Out.Fields("tenant", ended.TenantID, "status", "suspended", "keys revoked", strconv.Itoa(ended.KeysRevoked),
				"sessions ended", strconv.Itoa(ended.SessionsEnded), "endpoints deleted", strconv.Itoa(ended.EndpointsDeleted))
		}
		return c.RunBulk(kit.Bulk{Result: result}, func(*kit.BulkRun) (err error) {
			ended, err = api.OffboardTenant(ctx, args[0])
			return err
		})
	})
	return offboard
}

// tenantFlags holds the flags of tenants put, except for the quota's.
type tenantFlags struct {
	name, partner, status, cleared string
	eventsDays, textBytes          int
	metadata, contacts             []string
}

func tenantPutCmd(c *kit.CLI) *cobra.Command {
	var in tenantFlags
	put := &cobra.Command{
		Use:   "put ID",
		Short: "Create, update, suspend or reactivate a tenant",
		Long: `Set a tenant's name, partner, status, quota, retention, text limit, metadata and contacts. Omitted flags keep their current values.
To clear a value, use --name '', --partner '', --events-days 0, --text-bytes 0 or --clear.

While a tenant is suspended, its keys, tokens and portal sessions are refused, and its deliveries are held.`,
		Example: "  surehook tenants put acme --name 'Acme Ltd' --partner hub\n  surehook tenants put acme --events-per-day 100000 --bytes-per-day 1GiB\n" +
			"  surehook tenants put acme --status suspended",
		Args: kit.Exactly("ID"),
	}
	f := put.Flags()
	f.StringVar(&in.name, "name", "", "display name")
	f.StringVar(&in.partner, "partner", "", "ID of the tenant's partner")
	f.StringVar(&in.status, "status", "", "active or suspended")
	f.IntVar(&in.eventsDays, "events-days", 0, "days to keep the tenant's events, attempts and failed deliveries; 0 for the server's retention")
	f.IntVar(&in.textBytes, "text-bytes", 0, "bytes to which --text-fields and pylota's extracted_text are truncated in the tenant's events, up to 65536; 0 for the server's limit")
	f.StringArrayVar(&in.metadata, "metadata", nil, kit.MetadataHelp)
	f.StringSliceVar(&in.contacts, "contact-email", nil, "address that gets email about failing endpoints; repeat it for up to five")
	f.StringVar(&in.cleared, "clear", "", "setting to remove: metadata, contact-email or quota")
	addQuotaFlags(put)
	kit.Offer(put, "status", "active", "suspended")
	put.MarkFlagsMutuallyExclusive("metadata", "clear")
	put.MarkFlagsMutuallyExclusive("contact-email", "clear")
	put.RunE = c.Through(func(ctx context.Context, api *client.Client, args []string) error {
		p, err := in.patch(f)
		if err != nil {
			return err
		}
		t, err := api.UpdateTenant(ctx, args[0], p)
		if err != nil {
			return err
		}
		return tenant(c, t)
	})
	c.GroupFlags(put, "name partner status contact-email metadata clear",
		kit.Flags("Quotas", "events-per-day bytes-per-day deliveries-per-day"),
		kit.Flags("Stored events", "events-days text-bytes"))
	return put
}

func (in *tenantFlags) patch(f *pflag.FlagSet) (client.TenantPatch, error) {
	var p client.TenantPatch
	if f.Changed("name") {
		p.Name = &in.name
	}
	if f.Changed("partner") {
		p.PartnerID = &in.partner
	}
	if f.Changed("status") {
		p.Status = &in.status
	}
	if f.Changed("events-days") {
		p.EventsDays = &in.eventsDays
	}
	if f.Changed("text-bytes") {
		p.TextBytes = &in.textBytes
	}
	if f.Changed("contact-email") {
		p.ContactEmails = &in.contacts
	}
	switch in.cleared {
	case "", "metadata", "quota":
	case "contact-email":
		p.ContactEmails = &[]string{}
	default:
		return p, kit.Usage("--clear must be metadata, contact-email or quota")
	}
	if len(in.metadata) > 0 || in.cleared == "metadata" {
		metadata, err := kit.MetadataOf(in.metadata)
		if err != nil {
			return p, err
		}
		p.Metadata = &metadata
	}
	err := patchQuota(&p, f, in.cleared == "quota")
	return p, err
}

// days shows how long events are kept, where the tenant says so.
func days(n int) string {
	if n == 0 {
		return ""
	}
	return strconv.Itoa(n)
}
