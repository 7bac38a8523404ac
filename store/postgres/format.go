package postgres

import (
	"context"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
)

// Data formats. A format is written only after every node can read it.
const (
	oldestFormat = endpointsettings.OldestFormat
	nodeFormat   = endpointsettings.NewestFormat
)

// usesFormat reports whether a format is in use. The result holds until tx ends.
func (s *Store) usesFormat(ctx context.Context, tx pgx.Tx, format int) (inUse bool, err error) {
	err = tx.QueryRow(ctx, s.q(`SELECT value >= $1 FROM surehook.counters WHERE name = 'format' FOR SHARE`), format).Scan(&inUse)
	return inUse, err
}

// refuseOldNodes fails while a node older than oldestFormat has a lease. It runs before the first
// migration, so that the node can still restart. The table nodes has no format in the first schema.
func refuseOldNodes(ctx context.Context, cfg *pgx.ConnConfig, schema string) error {
	return withConnection(ctx, cfg, func(conn *pgx.Conn) error {
		names, err := collect(ctx, conn, pgx.RowTo[string], inSchema(`SELECT DISTINCT name FROM surehook.nodes n
			WHERE expires_at > surehook.clock() AND coalesce((to_jsonb(n) ->> 'format')::integer, 0) < $1 ORDER BY 1`,
			pgx.Identifier{schema}.Sanitize()), pgx.QueryExecModeExec, oldestFormat)
		if err != nil || len(names) == 0 {
			return err
		}
		return fmt.Errorf("a node of release 1.1 or earlier is running (%s); stop it before you start this release, "+
			"or wait for its lease to expire if it has crashed", strings.Join(names, ", "))
	})
}

// checkNodeFormat fails if newer nodes adopted a format while this one had no lease.
// It will never get another.
func (s *Store) checkNodeFormat(ctx context.Context) error {
	format, err := find(ctx, s, "data format", pgx.RowTo[int], `SELECT value FROM surehook.counters WHERE name = 'format'`)
	if err != nil {
		return err
	}
	if format > nodeFormat {
		return unavailable("this release cannot read the data that newer nodes have written; upgrade this node", nil)
	}
	return nil
}

// adoptFormat starts using a format unless an older node is still registered, and
// reports whether the format is in use. Older nodes cannot register afterwards.
func (s *Store) adoptFormat(ctx context.Context, tx pgx.Tx, format int) (inUse bool, err error) {
	// Lock first, so that the next statement sees a node that is registering now.
	if _, err := tx.Exec(ctx, s.q(`SELECT FROM surehook.counters WHERE name = 'format' AND value < $1 FOR UPDATE`), format); err != nil {
		return false, err
	}
	if _, err := tx.Exec(ctx, s.q(`UPDATE surehook.counters SET value = $1 WHERE name = 'format' AND value < $1
		AND NOT EXISTS (SELECT FROM surehook.nodes WHERE format < $1)`), format); err != nil {
		return false, err
	}
	return s.usesFormat(ctx, tx, format)
}

// RequireFormat implements admin.Tx.
func (t *adminTx) RequireFormat(format int, feature string) error {
	inUse, err := t.s.adoptFormat(t.ctx, t.tx, format)
	if err != nil {
		return err
	}
	if !inUse {
		return surehook.Errorf(surehook.Conflict, "%s cannot be used while a node of an older release is registered; upgrade or stop that node first", feature)
	}
	return nil
}
