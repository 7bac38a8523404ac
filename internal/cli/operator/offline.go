package operator

import (
	"cmp"
	"context"
	"errors"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/text/shell"
	"github.com/surehook/surehook/store/sqlite"
)

// dataLocation holds the flags that find a server's store.
type dataLocation struct {
	dir        string // --data
	configFile string // --config
}

// dataFlags are the settings that tools on files share with the server.
func dataFlags(cc *cobra.Command, data *dataLocation, keyFile *string) {
	cc.Flags().StringVar(&data.configFile, "config", "", "the server's configuration file [SUREHOOK_CONFIG]")
	cc.Flags().StringVar(&data.dir, "data", "", "data directory of the server [SUREHOOK_DATA]")
	if keyFile != nil {
		cc.Flags().StringVar(keyFile, "master-key-file", "", "the server's master key file [SUREHOOK_MASTER_KEY_FILE]")
	}
}

func dataConfig(c *kit.CLI, data dataLocation, keyFile string) (config.Config, error) {
	environ := c.Env.Environ
	if data.dir != "" {
		environ = append(environ[:len(environ):len(environ)], "SUREHOOK_DATA="+data.dir)
	}
	if keyFile != "" {
		environ = append(environ[:len(environ):len(environ)], "SUREHOOK_MASTER_KEY_FILE="+keyFile)
	}
	cfg, err := config.Load(config.Source{File: cmp.Or(data.configFile, c.Env.Getenv("SUREHOOK_CONFIG")), Environ: environ, Warn: c.Warn})
	if err != nil {
		return cfg, kit.Fail(kit.ExitUsage, "", "%w", err)
	}
	return cfg, nil
}

// BackupCmd returns the backup command.
func BackupCmd(c *kit.CLI) *cobra.Command {
	var data dataLocation
	backup := &cobra.Command{
		Use:   "backup FILE",
		Short: "Back up the SQLite database, even while the server is running",
		Long: `Write a consistent snapshot of the SQLite database to a new file. The server can keep
running. The file is created atomically and never replaces an existing one. For
PostgreSQL, use pg_dump.

The backup does not include the master key. Back up the key separately.`,
		Example: "  surehook backup --data /var/lib/surehook /backup/surehook-2026-01-14.db",
		Args:    kit.Exactly("FILE"),
		RunE: func(cc *cobra.Command, args []string) error {
			ctx, stop := signal.NotifyContext(cc.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			return backup(ctx, c, data, args[0])
		},
	}
	dataFlags(backup, &data, nil)
	return backup
}

// fileConfig is the configuration of a tool that works on the SQLite file. With
// a database the file would be another node's past, or nothing at all.
func fileConfig(c *kit.CLI, data dataLocation, instead string) (config.Config, error) {
	cfg, err := dataConfig(c, data, "")
	if err == nil && cfg.Database != "" {
		err = kit.Fail(kit.ExitUsage, "to use SQLite, unset SUREHOOK_DATABASE and remove database from the configuration file",
			"this store is in PostgreSQL: use "+instead, shell.Arg(cfg.DatabaseSchema))
	}
	return cfg, err
}

func backup(ctx context.Context, c *kit.CLI, data dataLocation, to string) error {
	cfg, err := fileConfig(c, data, "pg_dump --schema=%s")
	if err != nil {
		return err
	}
	show, end := c.Bar("pages copied")
	err = sqlite.BackupFile(ctx, filepath.Join(cfg.Data, app.StoreFile), to, show)
	end()
	if err != nil {
		return local(err)
	}
	info, err := os.Stat(to)
	if err != nil {
		return err
	}
	if c.JSON {
		return c.Out.Value(map[string]any{"file": to, "bytes": info.Size()})
	}
	c.Out.Line("backed up to %s (%d bytes)", to, info.Size())
	return nil
}

// local gives an error of the engine's packages its exit code.
func local(err error) error {
	e, ok := errors.AsType[*surehook.Error](err)
	if !ok {
		return err
	}
	switch e.Code {
	case surehook.NotFound:
		return kit.Fail(kit.ExitNotFound, "set --data or SUREHOOK_DATA to the server's data directory", "%s", e.Message)
	case surehook.Conflict:
		return kit.Fail(kit.ExitFailed, "", "%s", e.Message)
	case surehook.Unavailable:
		return kit.Fail(kit.ExitUnavailable, "", "%w", err)
	default:
		return err
	}
}

// SecretsCmd returns the secrets command.
func SecretsCmd(c *kit.CLI) *cobra.Command {
	secrets := &cobra.Command{Use: "secrets", Short: "Manage the encryption of stored secrets", RunE: kit.Group}
	var data dataLocation
	var keyFile string
	var online bool
	rotate := &cobra.Command{
		Use:   "rotate-master",
		Short: "Re-encrypt all stored secrets with a new master key",
		Long: `Re-encrypt all stored secrets with a new master key. Stop the server first. The command
adds a new key to the key file, re-encrypts the secrets, then removes the old key. If it
is interrupted, run it again to resume.

If you use SUREHOOK_MASTER_KEY, first add the new key on a line before the old one.

To rotate on PostgreSQL without downtime, restart every node with the keys "old, new".
Only then restart every node with "new, old". Run this command with those keys and
--online, which generates no key. Finally, remove the old key from each node.

Existing backups need the old key. Keep it for as long as you keep them.`,
		Args: kit.Exactly(),
		RunE: func(cc *cobra.Command, _ []string) error {
			ctx, stop := signal.NotifyContext(cc.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			return rotateMaster(ctx, c, data, keyFile, online)
		},
	}
	dataFlags(rotate, &data, &keyFile)
	rotate.Flags().BoolVar(&online, "online", false, "PostgreSQL: rotate while nodes are running; each must have both keys, new key first")
	secrets.AddCommand(rotate)
	return secrets
}

func rotateMaster(ctx context.Context, c *kit.CLI, data dataLocation, keyFile string, online bool) error {
	cfg, err := dataConfig(c, data, keyFile)
	if err != nil {
		return err
	}
	show, end := c.Bar("secrets re-encrypted")
	r, err := app.RotateMaster(ctx, cfg, online, nil, show)
	end()
	switch {
	case err != nil && ctx.Err() != nil:
		return kit.Fail(kit.ExitFailed, "run the command again to resume", "interrupted after %s; both keys stay in use", kit.Plural(r.Resealed, "secret", "secrets"))
	case err != nil:
		return local(err)
	}
	if c.JSON {
		return c.Out.Value(r)
	}
	c.Out.Line("%s re-encrypted, %s already up to date", kit.Plural(r.Resealed, "secret", "secrets"), kit.Plural(r.Current, "was", "were"))
	switch {
	case r.FromEnv && r.Kept == 0:
		c.Out.Line("the older keys are no longer used; remove them from SUREHOOK_MASTER_KEY, after a day if clients send Idempotency-Key")
	case r.Removed > 0:
		c.Out.Line("%s removed from the key file; back up the new key separately from the data", kit.Plural(r.Removed, "old key was", "old keys were"))
	}
	if r.Lost > 0 {
		c.Out.Line("%s cannot be decrypted with any master key: rotate %s", kit.Plural(r.Lost, "secret", "secrets"), kit.One(r.Lost, "that endpoint's secret", "those endpoints' secrets"))
	}
	return nil
}
