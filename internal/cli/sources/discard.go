package sources

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/client"
	"github.com/surehook/surehook/internal/cli/kit"
)

func sourceDiscardCmd(c *kit.CLI) *cobra.Command {
	var in client.DiscardRefusalsInput
	cc := &cobra.Command{
		Use:   "discard NAME",
		Short: "Delete a source's refused messages",
		Long: `Delete refused messages that should not become events, which makes room for others. Surehook
may have their only copy, and this cannot be undone. Requires an admin key. To discard the
refused rows of an outbox table, delete them from that table.`,
		Example: "  surehook sources discard orders --refusal ID\n  surehook sources discard orders --all",
		Args:    kit.Exactly("NAME"),
		RunE: c.Through(func(ctx context.Context, api *client.Client, args []string) error {
			if in.All == (len(in.IDs) > 0) {
				return kit.Usage("give either --refusal or --all")
			}
			var sum client.DiscardRefusalsResult
			status := func() string { return fmt.Sprintf("%d discarded", sum.Discarded) }
			return c.RunBulk(kit.Bulk{Status: status, Result: func() error { return c.Print(sum, status()) }}, func(run *kit.BulkRun) error {
				return sendRefusals(ctx, api, run, args[0], in.IDs, func(ids []string) error {
					got, err := api.DiscardRefusals(ctx, args[0], client.DiscardRefusalsInput{IDs: ids, All: in.All})
					sum.Discarded += got.Discarded
					return err
				})
			})
		}),
	}
	cc.Flags().StringArrayVar(&in.IDs, "refusal", nil, "ID of a refused message; may be repeated")
	cc.Flags().BoolVar(&in.All, "all", false, "discard all refused messages of the source")
	return cc
}
