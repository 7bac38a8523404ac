package postgres

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/store/internal/admin"
)

// A store records the OID of the empty view "origin". Restoring a dump creates the view with
// another OID, which a restart, a failover, VACUUM FULL and pg_upgrade do not.
//
// The view is created again after each restore. Otherwise two restores into new clusters
// would create the same objects in the same order, and so with the same OIDs.
const (
	originState = `SELECT count(*) > 0, coalesce(bool_or(value = to_regclass('surehook.origin')::oid::bigint), false)
		FROM surehook.counters WHERE name = 'origin'`

	recordOrigin = `DROP VIEW IF EXISTS surehook.origin;
		` + setSchemaRole + `;
		CREATE VIEW surehook.origin AS SELECT;
		SET LOCAL role TO DEFAULT;
		DELETE FROM surehook.counters WHERE name = 'origin';
		INSERT INTO surehook.counters (name, value) VALUES ('origin', to_regclass('surehook.origin')::oid::bigint)`
)

// pauseIfRestored is part of the transaction that joins, so no node works in a restored store before it is paused.
func (s *Store) pauseIfRestored(ctx context.Context, tx pgx.Tx) error {
	var recorded, same bool
	read := func() error {
		return tx.QueryRow(ctx, s.q(originState), pgx.QueryExecModeExec).Scan(&recorded, &same)
	}
	if err := read(); err != nil || same {
		return err
	}
	if err := s.exclude(ctx, tx, "origin"); err != nil {
		return err
	}
	if err := read(); err != nil || same { // another node was first
		return err
	}
	if _, err := tx.Exec(ctx, s.q(recordOrigin), pgx.QueryExecModeSimpleProtocol); err != nil || !recorded {
		return err
	}
	// The dump has the leases of its time. A node that is running now takes a new one.
	if _, err := tx.Exec(ctx, s.q(`UPDATE surehook.nodes SET expires_at = 0`)); err != nil {
		return err
	}
	return admin.PauseRestored(s.adminTx(ctx, tx))
}

// enqueueAgainSQL takes a JSON array of the IDs to leave alone. The lock keeps an application's next event
// from overtaking the moved ones. With a new transaction ID, a row also reaches the newest endpoints.
const enqueueAgainSQL = `DO $$ DECLARE event bigint; BEGIN
	SET LOCAL lock_timeout = '10s';
	LOCK TABLE surehook.outbox IN EXCLUSIVE MODE;
	FOR event IN SELECT id FROM surehook.outbox EXCEPT SELECT value::bigint FROM json_array_elements_text('%s') ORDER BY 1 LOOP
		UPDATE surehook.outbox SET id = DEFAULT, xid = DEFAULT WHERE id = event;
	END LOOP;
END $$`

// enqueueAgain implements admin.CarryOver.EnqueueAgain.
func (s *Store) enqueueAgain(ctx context.Context, except []int64) error {
	ids, err := json.Marshal(append([]int64{}, except...))
	if err != nil {
		return err
	}
	return wrap(s.maintain(ctx, s.q(fmt.Sprintf(enqueueAgainSQL, ids))))
}
