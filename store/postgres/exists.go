package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// Exists reports whether the schema holds a store. Unlike Open, it changes nothing.
func Exists(ctx context.Context, dsn string, opt Options) (bool, error) {
	setDefaults(&opt)
	cfg, err := poolConfig(dsn, opt)
	if err != nil {
		return false, err
	}
	conn, err := new(hostList).connect(ctx, cfg.ConnConfig, newSocketGroup())
	if err != nil {
		return false, fmt.Errorf("postgres: %w", err)
	}
	// Several tables, because another application may use one of these names.
	// No prepared statement, because the connection may go through a pooler.
	var found bool
	err = conn.QueryRow(ctx, `SELECT count(*) = 4 FROM pg_catalog.pg_tables
		WHERE schemaname = $1 AND tablename IN ('api_keys', 'endpoints', 'nodes', 'pending')`, pgx.QueryExecModeExec, opt.Schema).Scan(&found)
	if err = errors.Join(err, conn.Close(ctx)); err != nil {
		return false, fmt.Errorf("postgres: %w", err)
	}
	return found, nil
}
