package operator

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
	"github.com/surehook/surehook/internal/cli/kit"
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

// MigrateStoreCmd returns the migrate-store command.
func MigrateStoreCmd(c *kit.CLI) *cobra.Command {
	var f moveFlags
	cc := &cobra.Command{
		Use:   "migrate-store",
		Short: "Migrate a stopped server from SQLite to PostgreSQL",
		Long: `Copy a SQLite database into an empty PostgreSQL schema, including endpoints, encrypted
secrets, events, pending and failed deliveries, attempts, API keys, replays and the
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
		Args: kit.Exactly(),
		RunE: func(cc *cobra.Command, _ []string) error {
			ctx, stop := signal.NotifyContext(cc.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			return migrateStore(ctx, c, f)
		},
	}
	cc.Flags().StringVar(&f.from, "from", "", "source data directory, as sqlite:DIR [SUREHOOK_DATA]")
	cc.Flags().StringVar(&f.to, "to", "", "target database, as postgres://user:password@host:5432/name [SUREHOOK_DATABASE]")
	cc.Flags().StringVar(&f.schema, "database-schema", "", "target schema [SUREHOOK_DATABASE_SCHEMA]")
	cc.Flags().BoolVar(&f.abandon, "abandon", false, "make the SQLite file usable again after a partial or completed migration")
	return cc
}

func moveConfig(c *kit.CLI, f moveFlags) (config.Config, error) {
	if f.to != "" {
		if _, err := pgdsn.Parse(f.to); err != nil {
			return config.Config{}, kit.Usage("--to %s", err)
		}
	}
	environ := c.Env.Environ
	for name, v := range map[string]string{"SUREHOOK_DATABASE": f.to, "SUREHOOK_DATABASE_SCHEMA": f.schema} {
		if v != "" {
			environ = append(environ[:len(environ):len(environ)], name+"="+v)
		}
	}
	cfg, err := config.Load(config.Source{File: c.Env.Getenv("SUREHOOK_CONFIG"), Environ: environ, Warn: c.Warn})
	if err != nil {
		return cfg, kit.Fail(kit.ExitUsage, "", "%w", err)
	}
	return cfg, nil
}

func migrateStore(ctx context.Context, c *kit.CLI, f moveFlags) error {
	cfg, err := moveConfig(c, f)
	if err != nil {
		return err
	}
	if f.abandon {
		return abandon(ctx, c, cfg, f)
	}
	p, start := c.Progress(), time.Now()
	m, err := app.Move(ctx, cfg, f.from, pace(p))
	p.End()
	if err == nil {
		return moved(c, m, time.Since(start))
	}
	if m.Tables != nil {
		if e := compared(c, m); e != nil {
			return e
		}
	}
	switch code := surehook.CodeOf(err); {
	case ctx.Err() != nil:
		return kit.Fail(kit.ExitFailed, "run the command again to resume", "interrupted after %s", kit.Plural(m.Rows, "row", "rows"))
	case code == surehook.NotFound:
		return kit.Fail(kit.ExitNotFound, sourceHint, "%w", err)
	case code == surehook.InvalidRequest:
		return kit.Usage("%w", err)
	case code == surehook.Unavailable:
		return kit.Fail(kit.ExitUnavailable, "run the command again to resume", "%w", err)
	}
	return kit.Fail(kit.ExitFailed, "", "%w", err)
}

// pace shows rows and how many a second; a step that goes on from an earlier call
// counts its own.
func pace(p kit.Progress) move.Progress {
	var start time.Time
	var first int64
	return func(step, table string, done, total int64) {
		if table == "" {
			first, start = done, time.Now()
			return
		}
		rate := int64(float64(done-first) / max(time.Since(start).Seconds(), 0.001))
		p.Show("", fmt.Sprintf("%s %s: %d of %d rows, %d/s", step, table, done, total, rate))
	}
}

// compared prints what each side holds.
func compared(c *kit.CLI, m app.Moved) error {
	if c.JSON {
		return c.Out.Value(m)
	}
	rows := make([][]kit.Cell, 0, len(m.Tables))
	for _, t := range m.Tables {
		verdict := kit.Cell{Text: "same", Colour: kit.Green}
		if !t.Equal {
			verdict = kit.Cell{Text: "DIFFERS", Colour: kit.Red}
		}
		rows = append(rows, []kit.Cell{kit.Text(t.Table), kit.Count(t.Rows), kit.Text(t.Checksum), kit.Count(t.There), kit.Text(t.SumThere), verdict})
	}
	return c.Out.Table([]string{"TABLE", "ROWS", "CHECKSUM", "TARGET ROWS", "CHECKSUM", ""}, rows)
}

func moved(c *kit.CLI, m app.Moved, took time.Duration) error {
	if c.JSON || !m.Already {
		if err := compared(c, m); err != nil || c.JSON {
			return err
		}
	}
	if m.Already {
		c.Out.Line("nothing to do: %s was already moved to %s", m.From, m.To)
		return nil
	}
	c.Out.Line("moved %s from %s to %s in %s; row counts and checksums match", kit.Plural(m.Rows, "row", "rows"), m.From, m.To, took.Round(time.Second/10))
	c.Out.Line("next: configure every node with this database and the master key in %s, then run surehook serve", filepath.Join(filepath.Dir(m.From), app.KeyFile))
	c.Out.Line("%s is no longer used; keep it until you have verified the new deployment", m.From)
	return nil
}

func abandon(ctx context.Context, c *kit.CLI, cfg config.Config, f moveFlags) error {
	path, err := app.Abandon(ctx, cfg, f.from)
	switch {
	case surehook.CodeOf(err) == surehook.InvalidRequest:
		return kit.Usage("%w", err)
	case surehook.CodeOf(err) == surehook.NotFound:
		return kit.Fail(kit.ExitNotFound, sourceHint, "%w", err)
	case err != nil:
		return local(err)
	case c.JSON:
		return c.Out.Value(map[string]string{"file": path})
	}
	c.Out.Line("%s is usable again; empty the target schema before another migration", path)
	c.Out.Line("do not run servers on both databases: each would send the deliveries that were pending at migration")
	return nil
}
