package cli

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/app"
	"github.com/surehook/surehook/internal/config"
	"github.com/surehook/surehook/internal/core/storage/pgdsn"
	"github.com/surehook/surehook/internal/move"
)

const sourceHint = "set --from or SUREHOOK_DATA to the server's data directory"

// moveFlags are the settings of migrate-store.
type moveFlags struct {
	from, to, schema string
	abandon          bool
}

func (c *cmd) migrateStoreCmd() *cobra.Command {
	var f moveFlags
	cc := &cobra.Command{
		Use:   "migrate-store",
		Short: "Migrate a stopped server from SQLite to PostgreSQL",
		Long: `Copy a SQLite database into an empty PostgreSQL schema, including endpoints, encrypted
secrets, events, pending deliveries, dead letters, attempts, API keys, replays and the
audit log. No server may be running on either database.

If the command is interrupted, run it again to resume. Servers cannot start on the
target until its row counts and checksums match the source. The SQLite file keeps its
data, but servers refuse to start on it once copying begins, to prevent duplicate
deliveries. --abandon makes it usable again.

Set the target in SUREHOOK_DATABASE to keep its password out of the process list.

The master key is not copied. Give the new nodes the key from the data directory.`,
		Example: `  SUREHOOK_DATABASE=postgres://surehook:…@db:5432/app surehook migrate-store --from sqlite:/var/lib/surehook
  surehook migrate-store --from sqlite:/var/lib/surehook --to postgres://surehook@db:5432/app
  surehook migrate-store --from sqlite:/var/lib/surehook --abandon`,
		Args: exactly(),
		RunE: func(cc *cobra.Command, _ []string) error {
			ctx, stop := signal.NotifyContext(cc.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			return c.migrateStore(ctx, f)
		},
	}
	cc.Flags().StringVar(&f.from, "from", "", "source data directory, as sqlite:DIR [SUREHOOK_DATA]")
	cc.Flags().StringVar(&f.to, "to", "", "target database, as postgres://user:password@host:5432/name [SUREHOOK_DATABASE]")
	cc.Flags().StringVar(&f.schema, "database-schema", "", "target schema [SUREHOOK_DATABASE_SCHEMA]")
	cc.Flags().BoolVar(&f.abandon, "abandon", false, "make the SQLite file usable again after a partial or completed migration")
	return cc
}

func (c *cmd) moveConfig(f moveFlags) (config.Config, error) {
	if f.to != "" {
		if _, err := pgdsn.Parse(f.to); err != nil {
			return config.Config{}, usage("--to %s", err)
		}
	}
	environ := c.env.Environ
	for name, v := range map[string]string{"SUREHOOK_DATABASE": f.to, "SUREHOOK_DATABASE_SCHEMA": f.schema} {
		if v != "" {
			environ = append(environ[:len(environ):len(environ)], name+"="+v)
		}
	}
	cfg, err := config.Load(config.Source{File: c.env.getenv("SUREHOOK_CONFIG"), Environ: environ, Warn: c.warn})
	if err != nil {
		return cfg, fail(exitUsage, "", "%w", err)
	}
	return cfg, nil
}

func (c *cmd) migrateStore(ctx context.Context, f moveFlags) error {
	cfg, err := c.moveConfig(f)
	if err != nil {
		return err
	}
	if f.abandon {
		return c.abandon(ctx, cfg, f)
	}
	p, start := c.progress(), time.Now()
	m, err := app.Move(ctx, cfg, f.from, pace(p))
	p.end()
	if err == nil {
		return c.moved(m, time.Since(start))
	}
	if m.Tables != nil {
		if e := c.compared(m); e != nil {
			return e
		}
	}
	switch code := surehook.CodeOf(err); {
	case ctx.Err() != nil:
		return fail(exitFailed, "run the command again to resume", "interrupted after %s", plural(m.Rows, "row", "rows"))
	case code == surehook.NotFound:
		return fail(exitNotFound, sourceHint, "%w", err)
	case code == surehook.InvalidRequest:
		return usage("%w", err)
	case code == surehook.Unavailable:
		return fail(exitUnavailable, "run the command again to resume", "%w", err)
	}
	return fail(exitFailed, "", "%w", err)
}

// pace shows rows and how many a second; a step that goes on from an earlier call
// counts its own.
func pace(p progress) move.Progress {
	var start time.Time
	var first int64
	return func(step, table string, done, total int64) {
		if table == "" {
			first, start = done, time.Now()
			return
		}
		rate := int64(float64(done-first) / max(time.Since(start).Seconds(), 0.001))
		p.show("", fmt.Sprintf("%s %s: %d of %d rows, %d/s", step, table, done, total, rate))
	}
}

// compared prints what each side holds.
func (c *cmd) compared(m app.Moved) error {
	if c.json {
		return c.out.value(m)
	}
	rows := make([][]cell, 0, len(m.Tables))
	for _, t := range m.Tables {
		verdict := cell{text: "same", colour: green}
		if !t.Equal {
			verdict = cell{text: "DIFFERS", colour: red}
		}
		rows = append(rows, []cell{text(t.Table), count(t.Rows), text(t.Checksum), count(t.There), text(t.SumThere), verdict})
	}
	return c.out.table([]string{"TABLE", "ROWS", "CHECKSUM", "TARGET ROWS", "CHECKSUM", ""}, rows)
}

func (c *cmd) moved(m app.Moved, took time.Duration) error {
	if c.json || !m.Already {
		if err := c.compared(m); err != nil || c.json {
			return err
		}
	}
	if m.Already {
		c.out.line("nothing to do: %s was already moved to %s", m.From, m.To)
		return nil
	}
	c.out.line("moved %s from %s to %s in %s; row counts and checksums match", plural(m.Rows, "row", "rows"), m.From, m.To, took.Round(time.Second/10))
	c.out.line("next: configure every node with this database and the master key in %s, then run surehook serve", filepath.Join(filepath.Dir(m.From), app.KeyFile))
	c.out.line("%s is no longer used; keep it until you have verified the new deployment", m.From)
	return nil
}

func (c *cmd) abandon(ctx context.Context, cfg config.Config, f moveFlags) error {
	path, err := app.Abandon(ctx, cfg, f.from)
	switch {
	case surehook.CodeOf(err) == surehook.InvalidRequest:
		return usage("%w", err)
	case surehook.CodeOf(err) == surehook.NotFound:
		return fail(exitNotFound, sourceHint, "%w", err)
	case err != nil:
		return local(err)
	case c.json:
		return c.out.value(map[string]string{"file": path})
	}
	c.out.line("%s is usable again; empty the target schema before another migration", path)
	c.out.line("do not run servers on both databases: each would send the deliveries that were pending at migration")
	return nil
}
