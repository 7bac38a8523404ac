package cli

import "github.com/spf13/cobra"

// serverCmds lists the commands that run a server or work on its store.
func (c *cmd) serverCmds() []*cobra.Command {
	return []*cobra.Command{
		c.serveCmd(),
		c.healthcheckCmd(),
		c.relayCmd(),
		c.demoCmd(),
		c.listenCmd(),
		c.mcpCmd(),
		c.backupCmd(),
		c.restoreCmd(),
		c.compactCmd(),
		c.migrateStoreCmd(),
		c.secretsCmd(),
		c.recoverAdminKeyCmd(),
	}
}

// clientCmds lists the commands that call the API, and gives each the --server flag.
func (c *cmd) clientCmds() []*cobra.Command {
	cmds := []*cobra.Command{
		c.eventsCmd(),
		with(c.endpointsCmd(), c.hookImportCmd()),
		with(c.webhooksCmd(), c.hookImportCmd()),
		with(c.profilesCmd(), c.profileCompareCmd()),
		c.pullCmd(),
		c.forwardCmd(),
		c.deliveriesCmd(),
		c.deadLettersCmd(),
		c.replaysCmd(),
		c.keysCmd(),
		c.portalLinksCmd(),
		with(c.tenantsCmd(), c.tenantCopyCmd()),
		c.partnersCmd(),
		c.eventTypesCmd(),
		c.applyCmd(),
		c.exportCmd(),
		c.sourcesCmd(),
		c.usageCmd(),
		c.auditCmd(),
		c.sentinelCmd(),
		c.importCmd(),
	}
	for _, sub := range cmds {
		sub.PersistentFlags().StringVar(&c.url, "server", "", "server URL [SUREHOOK_URL] (default "+defaultURL+")")
	}
	return cmds
}

// toolCmds lists the remaining commands.
func (c *cmd) toolCmds() []*cobra.Command {
	return []*cobra.Command{
		c.outboxCmd(),
		c.signCmd(),
		c.verifyCmd(),
		c.conformanceCmd(),
		c.guardCmd(),
		c.emailCmd(),
		c.versionCmd(),
	}
}

// with adds a subcommand from another group, which the parent's group then need not import.
func with(parent, sub *cobra.Command) *cobra.Command {
	parent.AddCommand(sub)
	return parent
}
