package postgres

import (
	"context"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// A store's identity tells it from a new store in the same schema. A node follows its store
// through restores and failovers, but never another store, whose keys and endpoints are not
// those that its publishers expect.
const (
	// storeID is the microsecond at which the schema was created. Every release has recorded
	// it, and every kind of backup keeps it. It is NULL while a restore has not loaded the table.
	storeID = `(SELECT (extract(epoch FROM min(tstamp)) * 1000000)::bigint FROM surehook.schema_versions WHERE version_id = 0)`

	// storeFence fails a transaction in another store, in the same way as fence.
	storeFence        = `; SELECT CASE WHEN ` + storeID + ` IS DISTINCT FROM %d THEN current_setting('` + storeFenceSetting + `') END`
	storeFenceSetting = "surehook_store_was_replaced"
)

var errOtherStore = unavailable("the database no longer holds the store that this node started with; "+
	"finish restoring that store, or restart the node to use the new one", nil)

// identify returns the check that keeps a transaction in this node's store. The first
// call decides which store that is, and later calls fail in any other.
func (s *Store) identify(ctx context.Context, tx pgx.Tx) (check string, err error) {
	var id int64
	if err := tx.QueryRow(ctx, s.q(`SELECT coalesce(`+storeID+`, 0)`)).Scan(&id); err != nil {
		return "", err
	}
	check = fmt.Sprintf(s.q(storeFence), id)
	if first := s.incarnation.Load().sameStore; first != "" && first != check {
		return "", errOtherStore
	}
	return check, nil
}

// pingQuery is the statement of a node's heartbeat. It names the schema for checkNotDropped.
func pingQuery(schema string) string { return `SHOW transaction_read_only /* ` + schema + ` */` }

// checkNotDropped keeps a starting node from creating an empty store while other nodes wait for
// a dropped one to be restored. It would accept events for no endpoint, and block the restore.
// The other nodes are visible only with the same login, and not reliably behind a pooler.
func (s *Store) checkNotDropped(ctx context.Context, conn *pgx.Conn) error {
	var dropped bool
	err := conn.QueryRow(ctx, `SELECT NOT EXISTS (SELECT FROM pg_catalog.pg_tables WHERE schemaname = $1 AND tablename = 'schema_versions')
		AND EXISTS (SELECT FROM pg_catalog.pg_stat_activity WHERE datname = current_database() AND query = $2 AND state_change > now() - interval '10 seconds')`,
		pgx.QueryExecModeExec, s.opt.Schema, pingQuery(s.opt.Schema)).Scan(&dropped)
	if err != nil {
		return wrap(err)
	}
	if dropped {
		return unavailable("the store is missing, but other nodes still use it; finish restoring it, or stop them to create a new store", nil)
	}
	return nil
}
