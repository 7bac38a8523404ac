package status

import (
	"cmp"
	"context"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

// PauseCmd returns the pause command.
func PauseCmd(c *kit.CLI) *cobra.Command {
	var reason string
	pause := &cobra.Command{
		Use:   "pause",
		Short: "Stop all deliveries of the installation, until you resume",
		Long: `Stop sending, for every tenant and on every node, within 5 seconds. Events are still
accepted, and their deliveries wait without using an attempt. The pause survives
restarts. It needs a platform key with the admin permission.

To pause one endpoint, use surehook endpoints pause.`,
		Example: `  surehook pause --reason "release 42 publishes wrong invoices"`,
		Args:    kit.Exactly(),
		RunE: c.Through(func(ctx context.Context, api *client.Client, _ []string) error {
			p, err := api.Pause(ctx, reason)
			if err != nil {
				return err
			}
			if c.JSON {
				return c.Out.Value(p)
			}
			c.Out.Line("Surehook is paused: it accepts events, but sends nothing until you run surehook resume")
			return c.Out.Fields("since", kit.Moment(kit.Deref(p.PausedAt)), "by", cmp.Or(kit.Deref(p.PausedByName), kit.Deref(p.PausedBy)), "reason", kit.Deref(p.Reason))
		}),
	}
	pause.Flags().StringVar(&reason, "reason", "", "why, for the status, the console and the audit log (at most 500 characters)")
	return pause
}

// ResumeCmd returns the resume command.
func ResumeCmd(c *kit.CLI) *cobra.Command {
	return &cobra.Command{
		Use:   "resume",
		Short: "End the installation's pause, also that of a restored store",
		Long: `End the pause that surehook pause or a restore began. Receivers get the backlog by
slow start. Endpoints that were paused one by one stay paused. It needs a platform
key with the admin permission, or a relay's admin token.`,
		Args: kit.Exactly(),
		RunE: c.Through(func(ctx context.Context, api *client.Client, _ []string) error {
			if err := api.Resume(ctx); err != nil {
				return err
			}
			if c.JSON {
				return c.Out.Value(map[string]bool{"paused": false})
			}
			c.Out.Line("Surehook is not paused, and sends its pending deliveries")
			return nil
		}),
	}
}
