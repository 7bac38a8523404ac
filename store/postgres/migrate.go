package postgres

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"testing/fstest"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/pressly/goose/v3"
	"github.com/pressly/goose/v3/database"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/storage/pgdsn"
)

//go:embed migrations/*.sql
var migrations embed.FS

// migrateLock is held while one process migrates; others wait.
const migrateLock = 0x5375_7265_686f_6f6b // "Surehook"

const (
	migrationPause = 2 * time.Second // at least, for writers to catch up between two tries
	migrationRetry = time.Minute     // at most, while the same transactions are in the way
)

// migrate brings the schema up to date. While another session, such as a backup, has
// locked a table, it waits without holding or requesting any lock.
func migrate(ctx context.Context, connConfig func() *pgx.ConnConfig, opt Options) error {
	for {
		cfg := namedSession(connConfig(), "surehook migration")
		var blockers []blocker
		stop := watchBlockers(ctx, cfg, func(found []blocker) { blockers = found })
		err := tryMigrate(ctx, cfg, opt)
		stop()
		if !errors.Is(err, errTableInUse) {
			return err
		}
		opt.Logger.Warn("the schema migration is waiting for a table that another session has locked; running nodes continue, with a short pause at each try",
			"blocked_by", describeBlockers(blockers))
		awaitBlockers(ctx, cfg, blockers, migrationRetry)
		if !sleep(ctx, migrationPause) {
			return fmt.Errorf("waiting to migrate the schema: %w", ctx.Err())
		}
	}
}

var errTableInUse = unavailable("another session has locked a table that the migration changes", nil)

// tryMigrate applies the missing migrations. A transaction of its own holds migrateLock,
// which works behind a pooler too.
func tryMigrate(ctx context.Context, cfg *pgx.ConnConfig, opt Options) error {
	schema, log := opt.Schema, opt.Logger
	conn, err := openConnection(ctx, cfg)
	if err != nil {
		return wrap(err)
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }() // after the commit there is nothing left to lose
	return wrap(pgx.BeginTxFunc(ctx, conn, pgx.TxOptions{BeginQuery: beginMaintenance}, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `SET LOCAL lock_timeout = '60s'`); err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, `SELECT pg_advisory_xact_lock($1)`, int64(migrateLock)); err != nil {
			if sqlState(err) == "55P03" {
				err = unavailable("another session has held the migration lock for a minute; look for advisory locks in pg_locks", err)
			}
			return err
		}
		return migrating(ctx, cfg, schema, func(p *goose.Provider) error {
			current, target, err := p.GetVersions(ctx)
			if current > target {
				return fmt.Errorf("the database has schema version %d, but this binary supports only %d; use a newer surehook", current, target)
			}
			if err == nil && current < target && opt.NoMigration {
				return storage.NeedsMigration(current, target)
			}
			// This also explains why another login's schema_versions cannot be read.
			transferErr := transferObjects(ctx, cfg, schema, log)
			switch {
			case err != nil:
				return fmt.Errorf("reading the schema's version: %w", err)
			case current == target:
				logTransferFailure(ctx, log, transferErr)
				return nil
			case transferErr != nil:
				return migrationError(transferErr)
			case current > 0:
				if err := refuseOldNodes(ctx, cfg, schema); err != nil {
					return err
				}
			}
			// Each migration adds a row, whose ID may be taken in a copy of the store.
			if _, err := tx.Exec(ctx, inSchema(versionIDs.advance(), pgx.Identifier{schema}.Sanitize())); err != nil {
				return migrationError(err)
			}
			_, err = p.Up(ctx)
			return migrationError(err)
		})
	}))
}

func migrationError(err error) error {
	switch {
	case err == nil:
		return nil
	case sqlState(err) == "55P03", contended(err): // lock_not_available
		return errTableInUse
	}
	return fmt.Errorf("migrating the schema: %w", err)
}

// migrating gives use what moves the schema.
func migrating(ctx context.Context, cfg *pgx.ConnConfig, schema string, use func(p *goose.Provider) error) (err error) {
	db := stdlib.OpenDB(*cfg, stdlib.OptionAfterConnect(prepareSession), stdlib.OptionBeforeConnect(func(_ context.Context, c *pgx.ConnConfig) error {
		pgdsn.RefreshPassword(c)
		return nil
	}))
	defer func() { err = errors.Join(err, db.Close()) }()
	quoted := pgx.Identifier{schema}.Sanitize()
	// IF NOT EXISTS alone asks for the right to create, whether it is needed or not.
	if _, err := db.ExecContext(ctx, `DO $$ BEGIN
		IF to_regnamespace('`+quoted+`') IS NULL THEN CREATE SCHEMA IF NOT EXISTS `+quoted+`; END IF;
	END $$`); err != nil {
		return err
	}
	files, err := filesFor(quoted)
	if err != nil {
		return err
	}
	versions, err := database.NewStore(database.DialectPostgres, schema+".schema_versions")
	if err != nil {
		return err
	}
	p, err := goose.NewProvider(goose.DialectCustom, db, files, goose.WithStore(versions))
	if err != nil {
		return err
	}
	return use(p)
}

// filesFor gives the migrations for a schema's name.
func filesFor(quoted string) (fs.FS, error) {
	out := make(fstest.MapFS)
	names, err := fs.Glob(migrations, "migrations/*.sql")
	for _, name := range names {
		b, e := migrations.ReadFile(name)
		err = errors.Join(err, e)
		sql := inSchema(strings.Replace(string(b), "-- +goose Up", "-- +goose Up\n"+migrationPreamble, 1), quoted)
		out[name[len("migrations/"):]] = &fstest.MapFile{Data: []byte(sql)}
	}
	return out, err
}
