package operator

import (
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/config"
)

// TenantCopyCmd returns the tenants copy command.
func TenantCopyCmd(c *kit.CLI) *cobra.Command {
	command := &cobra.Command{
		Use:   "copy ID",
		Short: "Copy a tenant's endpoints with their secrets to another installation",
		Long: `Copy a tenant's entry and endpoints directly from this installation's store to another's.
Endpoints keep their IDs, secrets and credentials. Events, deliveries, API keys and
sentinels are not copied. Nothing that the target already has is changed, so you can
repeat the command.

Run it with this installation's settings and master key. --to names a configuration file
with the target's database and master-key-file. On PostgreSQL, nodes may keep running.
On SQLite, stop the server first.`,
		Example: "  surehook tenants copy acme --config a.yaml --to b.yaml",
		Args:    kit.Exactly("ID"),
	}
	load := serverFlags(c, command, "data", "database", "database-schema", "master-key-file")
	targetFile := command.Flags().String("to", "", "the target's configuration `file`; the environment does not apply to it")
	command.RunE = func(cc *cobra.Command, args []string) error {
		if args[0] == "" {
			return kit.Usage("the tenant's ID must not be empty")
		}
		if *targetFile == "" {
			return kit.Usage("--to is required")
		}
		from, err := load()
		if err != nil {
			return kit.Usage("%w", err)
		}
		to, err := config.Load(config.Source{File: *targetFile, Warn: c.Warn})
		if err != nil {
			return kit.Usage("--to: %w", err)
		}
		if sameDatabase(from, to) {
			return kit.Usage("the source and the target are the same database; SUREHOOK_DATABASE and SUREHOOK_DATA, if set, override --config")
		}
		result, err := app.CopyTenant(cc.Context(), from, to, args[0])
		switch code := surehook.CodeOf(err); {
		case err == nil:
			return printTenantCopy(c, result)
		case code == surehook.NotFound:
			return kit.Fail(kit.ExitNotFound, "", "%w", err)
		case code == surehook.Unavailable:
			return kit.Fail(kit.ExitUnavailable, "run the command again to resume", "%w", err)
		}
		return kit.Fail(kit.ExitFailed, "", "%w", err)
	}
	return command
}

// sameDatabase compares PostgreSQL addresses, or SQLite's data directories.
func sameDatabase(a, b config.Config) bool {
	if a.Database == "" {
		return b.Database == "" && filepath.Clean(a.Data) == filepath.Clean(b.Data)
	}
	return a.Database == b.Database && a.DatabaseSchema == b.DatabaseSchema
}

func printTenantCopy(c *kit.CLI, result app.TenantCopy) error {
	if c.JSON {
		return c.Out.Value(result)
	}
	c.Out.Line("copied %s", kit.Plural(len(result.Copied), "endpoint", "endpoints"))
	for _, id := range result.Existing {
		c.Out.Line("%s was not changed: the target already has it", id)
	}
	for _, id := range result.Skipped {
		c.Out.Line("%s was not copied: it belongs to a sentinel or a pull session", id)
	}
	return nil
}
