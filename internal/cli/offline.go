package cli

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
	"github.com/surehook/surehook/internal/config"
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

func (c *cmd) dataConfig(data dataLocation, keyFile string) (config.Config, error) {
	environ := c.env.Environ
	if data.dir != "" {
		environ = append(environ[:len(environ):len(environ)], "SUREHOOK_DATA="+data.dir)
	}
	if keyFile != "" {
		environ = append(environ[:len(environ):len(environ)], "SUREHOOK_MASTER_KEY_FILE="+keyFile)
	}
	cfg, err := config.Load(config.Source{File: cmp.Or(data.configFile, c.env.getenv("SUREHOOK_CONFIG")), Environ: environ, Warn: c.warn})
	if err != nil {
		return cfg, fail(exitUsage, "", "%w", err)
	}
	return cfg, nil
}

func (c *cmd) backupCmd() *cobra.Command {
	var data dataLocation
	backup := &cobra.Command{
		Use:   "backup FILE",
		Short: "Back up the SQLite database, even while the server is running",
		Long: `Write a consistent snapshot of the SQLite database to a new file. The server can keep
running. The file is created atomically and never replaces an existing one. For
PostgreSQL, use pg_dump.

The backup does not include the master key. Back up the key separately.`,
		Example: "  surehook backup --data /var/lib/surehook /backup/surehook-2026-01-14.db",
		Args:    exactly("FILE"),
		RunE: func(cc *cobra.Command, args []string) error {
			ctx, stop := signal.NotifyContext(cc.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			return c.backup(ctx, data, args[0])
		},
	}
	dataFlags(backup, &data, nil)
	return backup
}

// fileConfig is the configuration of a tool that works on the SQLite file. With
// a database the file would be another node's past, or nothing at all.
func (c *cmd) fileConfig(data dataLocation, instead string) (config.Config, error) {
	cfg, err := c.dataConfig(data, "")
	if err == nil && cfg.Database != "" {
		err = fail(exitUsage, "to use SQLite, unset SUREHOOK_DATABASE and remove database from the configuration file",
			"this store is in PostgreSQL: use "+instead, cfg.DatabaseSchema)
	}
	return cfg, err
}

func (c *cmd) backup(ctx context.Context, data dataLocation, to string) error {
	cfg, err := c.fileConfig(data, "pg_dump --schema=%s")
	if err != nil {
		return err
	}
	show, end := c.bar("pages copied")
	err = sqlite.BackupFile(ctx, filepath.Join(cfg.Data, app.StoreFile), to, show)
	end()
	if err != nil {
		return local(err)
	}
	info, err := os.Stat(to)
	if err != nil {
		return err
	}
	if c.json {
		return c.out.value(map[string]any{"file": to, "bytes": info.Size()})
	}
	c.out.line("backed up to %s (%d bytes)", to, info.Size())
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
		return fail(exitNotFound, "set --data or SUREHOOK_DATA to the server's data directory", "%s", e.Message)
	case surehook.Conflict:
		return fail(exitFailed, "", "%s", e.Message)
	case surehook.Unavailable:
		return fail(exitUnavailable, "", "%w", err)
	default:
		return err
	}
}

func (c *cmd) secretsCmd() *cobra.Command {
	secrets := &cobra.Command{Use: "secrets", Short: "Manage the encryption of stored secrets", RunE: group}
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
		Args: exactly(),
		RunE: func(cc *cobra.Command, _ []string) error {
			ctx, stop := signal.NotifyContext(cc.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			return c.rotateMaster(ctx, data, keyFile, online)
		},
	}
	dataFlags(rotate, &data, &keyFile)
	rotate.Flags().BoolVar(&online, "online", false, "PostgreSQL: rotate while nodes are running; each must have both keys, new key first")
	secrets.AddCommand(rotate)
	return secrets
}

func (c *cmd) rotateMaster(ctx context.Context, data dataLocation, keyFile string, online bool) error {
	cfg, err := c.dataConfig(data, keyFile)
	if err != nil {
		return err
	}
	show, end := c.bar("secrets re-encrypted")
	r, err := app.RotateMaster(ctx, cfg, online, nil, show)
	end()
	switch {
	case err != nil && ctx.Err() != nil:
		return fail(exitFailed, "run the command again to resume", "interrupted after %s; both keys stay in use", plural(r.Resealed, "secret", "secrets"))
	case err != nil:
		return local(err)
	}
	if c.json {
		return c.out.value(r)
	}
	c.out.line("%s re-encrypted, %s already up to date", plural(r.Resealed, "secret", "secrets"), plural(r.Current, "was", "were"))
	switch {
	case r.FromEnv && r.Kept == 0:
		c.out.line("the older keys are no longer used; remove them from SUREHOOK_MASTER_KEY, after a day if clients send Idempotency-Key")
	case r.Removed > 0:
		c.out.line("%s removed from the key file; back up the new key separately from the data", plural(r.Removed, "old key was", "old keys were"))
	}
	if r.Lost > 0 {
		c.out.line("%s cannot be decrypted with any master key: rotate %s", plural(r.Lost, "secret", "secrets"), one(r.Lost, "that endpoint's secret", "those endpoints' secrets"))
	}
	return nil
}
