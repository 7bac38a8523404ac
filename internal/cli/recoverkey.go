package cli

import (
	"github.com/spf13/cobra"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/app"
)

func (c *cmd) recoverAdminKeyCmd() *cobra.Command {
	command := &cobra.Command{
		Use:   "recover-admin-key",
		Short: "Issue a new admin key when the only one is lost",
		Long: `Add an admin key directly to an existing store, and print it once. The audit log
records it. Other keys stay valid until you revoke them.

Run it as the server's user, with the server's settings. On SQLite, stop the server
first. On PostgreSQL, nodes may keep running.`,
		Example: "  surehook recover-admin-key --data /var/lib/surehook\n  surehook recover-admin-key --config surehook.yaml",
		Args:    exactly(),
	}
	load := c.serverFlags(command, "data", "database", "database-schema")
	command.RunE = func(cc *cobra.Command, _ []string) error {
		cfg, err := load()
		if err != nil {
			return usage("%w", err)
		}
		id, key, err := app.RecoverAdminKey(cc.Context(), cfg)
		switch {
		case surehook.CodeOf(err) == surehook.NotFound:
			return fail(exitNotFound, "use the server's --config, --data, or --database and --database-schema", "%w", err)
		case err != nil:
			return local(err)
		case c.json:
			return c.out.value(map[string]string{"id": id, "key": key})
		}
		c.hint("The lost key is still valid: find it with surehook keys list, then run surehook keys revoke.")
		return c.out.fields("id", id, "key (shown once)", key)
	}
	return command
}
