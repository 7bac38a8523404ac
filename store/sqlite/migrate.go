package sqlite

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"

	"github.com/ncruces/go-sqlite3"
	"github.com/ncruces/go-sqlite3/driver" // goose works through database/sql
	"github.com/pressly/goose/v3"

	"github.com/surehook/surehook/internal/core/storage"
)

//go:embed migrations/*.sql
var migrations embed.FS

// migrate brings the schema up to date. A schema that a newer version made is
// refused: this version can't know what its rows mean.
func migrate(ctx context.Context, path string, opt Options) error {
	return migrating(path, func(p *goose.Provider) error {
		if err := checkSchema(ctx, p, opt); err != nil {
			return err
		}
		if _, err := p.Up(ctx); err != nil {
			return fmt.Errorf("migrating the schema: %w", err)
		}
		return nil
	})
}

// migrating gives use what moves the file's schema.
func migrating(path string, use func(p *goose.Provider) error) (err error) {
	db, err := driver.Open(path, func(c *sqlite3.Conn) error { return c.Exec(fullSyncPragmas) })
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, db.Close()) }()
	files, err := fs.Sub(migrations, "migrations")
	if err != nil {
		return err
	}
	p, err := goose.NewProvider(goose.DialectSQLite3, db, files)
	if err != nil {
		return err
	}
	return catchOutOfMemory(func() error { return use(p) })
}

func checkSchema(ctx context.Context, p *goose.Provider, opt Options) error {
	current, target, err := p.GetVersions(ctx)
	if err != nil {
		return fmt.Errorf("reading the schema's version: %w", err)
	}
	if current > target {
		return fmt.Errorf("the file has schema version %d, but this binary supports only %d; use a newer surehook, or restore a backup",
			current, target)
	}
	if current < target && opt.NoMigration {
		return storage.NeedsMigration(current, target)
	}
	return nil
}
