package cli

import (
	"context"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/store/sqlite"
)

func (c *cmd) compactCmd() *cobra.Command {
	var data string
	compact := &cobra.Command{
		Use:   "compact",
		Short: "Return the free space in a stopped server's SQLite database",
		Long: `Shrink the SQLite database to the data that is in use. Stop the server first.

The server reuses the space of removed events, but its file never shrinks. Run this
after a shorter --retain has taken effect. The disk needs room for a copy of the
remaining data. The file is replaced atomically.`,
		Example: "  surehook compact --data /var/lib/surehook",
		Args:    exactly(),
		RunE: func(cc *cobra.Command, _ []string) error {
			ctx, stop := signal.NotifyContext(cc.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			return c.compact(ctx, data)
		},
	}
	c.dataFlags(compact, &data, nil)
	return compact
}

func (c *cmd) compact(ctx context.Context, data string) error {
	cfg, err := c.fileConfig(data, "a shorter --retain, which drops whole partitions of the schema %s")
	if err != nil {
		return err
	}
	path := filepath.Join(cfg.Data, app.StoreFile)
	if err := sqlite.CompactFile(ctx, path); err != nil {
		return c.local(err)
	}
	info, err := os.Stat(path)
	if err != nil {
		return err
	}
	if c.json {
		return c.out.value(map[string]any{"file": path, "bytes": info.Size()})
	}
	c.out.line("compacted %s to %d bytes", path, info.Size())
	return nil
}
