package operator

import (
	"context"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/cli/kit"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/store/postgres"
	"github.com/surehook/surehook/store/sqlite"
)

// CompactCmd returns the compact command.
func CompactCmd(c *kit.CLI) *cobra.Command {
	var data dataLocation
	compact := &cobra.Command{
		Use:   "compact",
		Short: "Return the space of erased and deleted events to the file system",
		Long: `Shrink the store to the data that is in use. Run this with the server's settings, after
erasing events or after a shorter --retain has taken effect.

On SQLite, stop the server first. The disk needs room for a copy of the remaining
data. The file is replaced atomically.

On PostgreSQL, nodes may keep running, and the disk may be nearly full. Publishing and
deliveries wait while a table that they need is rewritten.`,
		Example: "  surehook compact --data /var/lib/surehook",
		Args:    kit.Exactly(),
		RunE: func(cc *cobra.Command, _ []string) error {
			ctx, stop := signal.NotifyContext(cc.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			return compact(ctx, c, data)
		},
	}
	dataFlags(compact, &data, nil)
	return compact
}

func compact(ctx context.Context, c *kit.CLI, data dataLocation) error {
	cfg, err := dataConfig(c, data, "")
	if err != nil {
		return err
	}
	if cfg.Database != "" {
		return compactPostgres(ctx, c, cfg)
	}
	path := filepath.Join(cfg.Data, app.StoreFile)
	if err := sqlite.CompactFile(ctx, path); err != nil {
		return local(err)
	}
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if c.JSON {
		return c.Out.Value(map[string]any{"file": path, "bytes": info.Size()})
	}
	c.Out.Line("compacted %s to %d bytes", path, info.Size())
	return nil
}

func compactPostgres(ctx context.Context, c *kit.CLI, cfg config.Config) error {
	result, err := postgres.Compact(ctx, cfg.Database, postgres.Options{Schema: cfg.DatabaseSchema})
	if err != nil {
		return local(err)
	}
	if len(result.Skipped) > 0 {
		c.Warn("these tables keep their free space, because they were locked or the disk has no room for a copy: " + strings.Join(result.Skipped, ", "))
	}
	if c.JSON {
		return c.Out.Value(map[string]any{"schema": cfg.DatabaseSchema, "bytes": result.After, "bytes_before": result.Before,
			"skipped": append([]string{}, result.Skipped...)})
	}
	c.Out.Line("compacted the events and deliveries in the schema %s from %d to %d bytes", cfg.DatabaseSchema, result.Before, result.After)
	return nil
}
