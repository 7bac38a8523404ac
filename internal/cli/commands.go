package cli

import (
	"github.com/spf13/cobra"

	"github.com/surehook/surehook/internal/cli/access"
	"github.com/surehook/surehook/internal/cli/agents"
	"github.com/surehook/surehook/internal/cli/apply"
	"github.com/surehook/surehook/internal/cli/customprofiles"
	"github.com/surehook/surehook/internal/cli/deliveries"
	"github.com/surehook/surehook/internal/cli/demo"
	"github.com/surehook/surehook/internal/cli/endpoints"
	"github.com/surehook/surehook/internal/cli/events"
	"github.com/surehook/surehook/internal/cli/eventtypes"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/cli/migration"
	"github.com/surehook/surehook/internal/cli/operator"
	"github.com/surehook/surehook/internal/cli/receiving"
	"github.com/surehook/surehook/internal/cli/relay"
	"github.com/surehook/surehook/internal/cli/sources"
	"github.com/surehook/surehook/internal/cli/status"
	"github.com/surehook/surehook/internal/cli/tenants"
)

// firstCommands are the commands that a new user needs. The help lists them first, in this order.
var firstCommands = []string{"demo", "serve", "endpoints", "events", "listen"}

// dailyCommands lead their groups in the help. The other commands follow alphabetically.
var dailyCommands = []string{"status", "deliveries", "dead-letters", "tenants", "keys"}

// serverCmds lists the commands that run a server or work on its store.
func serverCmds(c *kit.CLI) []*cobra.Command {
	return []*cobra.Command{
		operator.ServeCmd(c),
		operator.HealthcheckCmd(c),
		relay.Cmd(c),
		demo.Cmd(c),
		receiving.ListenCmd(c),
		agents.MCPCmd(c),
		operator.BackupCmd(c),
		operator.RestoreCmd(c),
		operator.CarryOverCmd(c),
		operator.CompactCmd(c),
		operator.MigrateStoreCmd(c),
		operator.SecretsCmd(c),
		operator.RecoverAdminKeyCmd(c),
	}
}

// clientCmds lists the commands that call the API, and gives each the --server flag.
func clientCmds(c *kit.CLI) []*cobra.Command {
	cmds := []*cobra.Command{
		status.Cmd(c),
		status.PauseCmd(c),
		status.ResumeCmd(c),
		events.Cmd(c),
		with(endpoints.Cmd(c), migration.EndpointImportCmd(c)),
		with(customprofiles.Cmd(c), receiving.ProfileCompareCmd(c)),
		deliveries.PullCmd(c),
		receiving.ForwardCmd(c),
		deliveries.Cmd(c),
		deliveries.DeadLettersCmd(c),
		deliveries.ReplaysCmd(c),
		access.KeysCmd(c),
		access.PortalLinksCmd(c),
		with(tenants.Cmd(c), operator.TenantCopyCmd(c)),
		tenants.PartnersCmd(c),
		eventtypes.Cmd(c),
		apply.Cmd(c),
		apply.ExportCmd(c),
		sources.Cmd(c),
		tenants.UsageCmd(c),
		access.AuditCmd(c),
		agents.SentinelCmd(c),
		migration.ImportCmd(c),
	}
	for _, sub := range cmds {
		sub.PersistentFlags().StringVar(&c.URL, "server", "", "server URL [SUREHOOK_URL] (default "+kit.DefaultURL+")")
	}
	return cmds
}

// toolCmds lists the remaining commands.
func toolCmds(c *kit.CLI) []*cobra.Command {
	return []*cobra.Command{
		operator.OutboxCmd(c),
		receiving.SignCmd(c),
		receiving.VerifyCmd(c),
		receiving.ConformanceCmd(c),
		operator.GuardCmd(c),
		operator.EmailCmd(c),
		versionCmd(c),
	}
}

// with adds a subcommand from another group, which the parent's group then need not import.
func with(parent, sub *cobra.Command) *cobra.Command {
	parent.AddCommand(sub)
	return parent
}
