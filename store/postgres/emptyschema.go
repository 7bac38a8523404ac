package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
)

// checkNotEmptied explains a schema that has the tables, but not the rows that migrations wrote.
// The node does not recreate those rows: it cannot know which migrations the tables have had,
// and a restore or a subscription may be about to fill them.
func (s *Store) checkNotEmptied(ctx context.Context, conn *pgx.Conn) error {
	var readable bool // if not, the migration creates the tables or reports the missing privilege
	err := conn.QueryRow(ctx, `SELECT count(*) = 2 FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
		WHERE n.nspname = $1 AND c.relname IN ('schema_versions', 'counters') AND has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT')`,
		pgx.QueryExecModeExec, s.opt.Schema).Scan(&readable)
	if err != nil {
		return wrap(err)
	}
	if !readable {
		return nil
	}
	var filled bool
	err = conn.QueryRow(ctx, s.q(`SELECT EXISTS (SELECT FROM surehook.schema_versions) AND EXISTS (SELECT FROM surehook.counters)`),
		pgx.QueryExecModeExec).Scan(&filled)
	if err != nil {
		return wrap(err)
	}
	if filled {
		return nil
	}
	return surehook.Errorf(surehook.Conflict, "the schema %[1]s has Surehook's tables without their rows, as after pg_dump --schema-only or TRUNCATE; "+
		"restore its data, or, if the schema holds nothing that you need, run DROP SCHEMA %[1]s CASCADE, start again, and repeat your grants", s.opt.Schema)
}
