package operator

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/core/text/shell"
	"github.com/surehook/surehook/store/sqlite"
)

// RestoreCmd returns the restore command.
func RestoreCmd(c *kit.CLI) *cobra.Command {
	var data dataLocation
	var force bool
	restore := &cobra.Command{
		Use:   "restore FILE",
		Short: "Restore a stopped server's SQLite database from a backup",
		Long: `Restore the SQLite database from a backup. Stop the server first. The backup is
verified, the database is replaced atomically, and FILE is not modified.

Backups do not include the master key. The server needs the key that was in use when
the backup was taken.

The restored store is paused: it sends nothing and reads no source. Bring it up to date
with surehook carry-over, start the server, and run surehook resume.`,
		Example: "  surehook restore --data /var/lib/surehook /backup/surehook-2026-01-14.db",
		Args:    kit.Exactly("FILE"),
		RunE: func(cc *cobra.Command, args []string) error {
			ctx, stop := signal.NotifyContext(cc.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			return restore(ctx, c, data, args[0], force)
		},
	}
	dataFlags(restore, &data, nil)
	restore.Flags().BoolVar(&force, "force", false, "replace an existing database, keeping it under a timestamped name")
	return restore
}

func restore(ctx context.Context, c *kit.CLI, data dataLocation, from string, force bool) error {
	cfg, err := fileConfig(c, data, "pg_restore with a backup from pg_dump --format=custom --schema=%s")
	if err != nil {
		return err
	}
	app.PrepareDataDir(cfg.Data)
	to := filepath.Join(cfg.Data, app.StoreFile)
	show, end := c.Bar("MiB copied")
	kept, err := sqlite.RestoreFile(ctx, from, to, force, show)
	end()
	switch code := surehook.CodeOf(err); {
	case err == nil:
	case code == surehook.NotFound:
		return kit.Fail(kit.ExitNotFound, "", "%w", err)
	case code == surehook.Conflict && !force:
		return kit.Fail(kit.ExitFailed, "stop the server and use --force to replace its database; the old file is kept", "%w", err)
	default:
		return local(err)
	}
	info, err := os.Stat(to)
	if err != nil {
		return err
	}
	if c.JSON {
		return c.Out.Value(map[string]any{"file": to, "bytes": info.Size(), "kept": kept})
	}
	c.Out.Line("restored %s from %s (%d bytes)", to, from, info.Size())
	if kept != "" {
		c.Out.Line("the previous database was saved as %s; delete it when you no longer need it", kept)
	}
	if _, err := os.Stat(filepath.Join(cfg.Data, app.KeyFile)); errors.Is(err, fs.ErrNotExist) && cfg.MasterKey == "" && cfg.MasterKeyFile == "" {
		c.Out.Line("before starting, copy the backup's master key into the data directory as %s", app.KeyFile)
	}
	c.Out.Line("the store is paused: it sends nothing and reads no source until you start the server and run surehook resume")
	if kept != "" {
		c.Out.Line("first copy what has happened since the backup: surehook carry-over --data %s --from %s", shell.Arg(cfg.Data), shell.Arg(kept))
	}
	return nil
}
