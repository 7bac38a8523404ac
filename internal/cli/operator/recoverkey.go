package operator

import (
	"github.com/spf13/cobra"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/cli/kit"
)

// RecoverAdminKeyCmd returns the recover-admin-key command.
func RecoverAdminKeyCmd(c *kit.CLI) *cobra.Command {
	command := &cobra.Command{
		Use:   "recover-admin-key",
		Short: "Issue a new admin key when the only one is lost",
		Long: `Add an admin key directly to an existing store, and print it once. The audit log
records it. Other keys stay valid until you revoke them.

Run it as the server's user, with the server's settings. On SQLite, stop the server
first. On PostgreSQL, nodes may keep running.`,
		Example: "  surehook recover-admin-key --data /var/lib/surehook\n  surehook recover-admin-key --config surehook.yaml",
		Args:    kit.Exactly(),
	}
	load := serverFlags(c, command, "data", "database", "database-schema")
	command.RunE = func(cc *cobra.Command, _ []string) error {
		cfg, err := load()
		if err != nil {
			return kit.Usage("%w", err)
		}
		id, key, err := app.RecoverAdminKey(cc.Context(), cfg)
		switch {
		case surehook.CodeOf(err) == surehook.NotFound:
			return kit.Fail(kit.ExitNotFound, "use the server's --config, --data, or --database and --database-schema", "%w", err)
		case err != nil:
			return local(err)
		case c.JSON:
			return c.Out.Value(map[string]string{"id": id, "key": key})
		}
		c.Hint("The lost key is still valid: find it with surehook keys list, then run surehook keys revoke.")
		return c.Out.Fields("id", id, "key (shown once)", key)
	}
	return command
}
