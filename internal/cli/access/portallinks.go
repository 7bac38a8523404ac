package access

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// The API's default and bounds for the lifetime of an unused portal link.
const (
	defaultLinkLifetime = 5 * time.Minute
	minLinkLifetime     = 10 * time.Second
	maxLinkLifetime     = 24 * time.Hour
)

// PortalLinksCmd returns the portal-links command.
func PortalLinksCmd(c *kit.CLI) *cobra.Command {
	var in client.PortalLinkInput
	var lifetime time.Duration
	create := &cobra.Command{
		Use:     "create",
		Short:   "Create a single-use link to a tenant's portal",
		Example: "  surehook portal-links create --tenant acme --permission read,webhooks:manage",
		Args:    kit.Exactly(),
		RunE: c.Through(func(ctx context.Context, api *client.Client, _ []string) error {
			if lifetime < minLinkLifetime || lifetime > maxLinkLifetime {
				return kit.Usage("--expires-in must be from 10s to 24h")
			}
			in.ExpiresIn = int(lifetime / time.Second)
			link, err := api.CreatePortalLink(ctx, in)
			if err != nil {
				return err
			}
			if link.Warnings != nil {
				c.WarnAll(*link.Warnings)
			}
			if c.JSON {
				return c.Out.Value(link)
			}
			return c.Out.Fields("url", link.URL, "expires", kit.Moment(link.ExpiresAt))
		}),
	}
	f := create.Flags()
	f.StringVar(&in.TenantID, "tenant", "", "tenant whose portal the link opens (required)")
	f.DurationVar(&lifetime, "expires-in", defaultLinkLifetime, "how long the unused link is valid, 10s to 24h")
	f.StringSliceVar(&in.Permissions, "permission", nil, "read, and any of webhooks:manage, webhooks:reveal, events:pull and the permissions that event types require (default read)")
	f.StringVar(&in.Theme, "theme", "", "color scheme: light, dark or system (default system)")
	f.StringVar(&in.Layout, "layout", "", "standalone, or embedded for a frame (default standalone)")
	f.StringVar(&in.Page, "page", "", "page that the link opens, such as /endpoints/ID or /events/ID (default the overview)")
	f.StringVar(&in.ReturnURL, "return-url", "", "page of your application that the portal links back to")
	f.StringSliceVar(&in.DisabledFeatures, "disable-feature", nil, "features to turn off: transforms, authentication, destinations, formats, limits or operational_events")
	_ = create.MarkFlagRequired("tenant") // fails only for an undeclared flag
	kit.Offer(create, "permission", "read", "webhooks:manage", "webhooks:reveal", "events:pull")
	kit.Offer(create, "disable-feature", "transforms", "authentication", "destinations", "formats", "limits", "operational_events")
	kit.Offer(create, "theme", "light", "dark", "system")
	kit.Offer(create, "layout", "standalone", "embedded")

	links := &cobra.Command{Use: "portal-links", Short: "Create links to the customer portal", RunE: kit.Group}
	links.AddCommand(create)
	return links
}
