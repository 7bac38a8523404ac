package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// Keys follow the database's clock, and commit out of order. Three rules still keep every
// event that an endpoint skipped within the keys of its disabled period:
//
//   - A batch with keys below the start of a period lowers that start (widenPeriods).
//   - A batch that was routed before an endpoint was enabled is refused (checkConfig).
//   - A period's end is set after the batches that passed that check have finished (SealPeriods).

// unsealed selects the periods without a last key. It is the condition of an index.
const unsealed = `last_key = 9223372036854775807`

// periodFloor says that every period which was unsealed in a configuration starts before a time.
type periodFloor struct{ generation, config, ms int64 }

func (f *periodFloor) appliesTo(generation, config int64) bool {
	return f != nil && f.generation == generation && f.config == config
}

// widenPeriods adds a statement to rest if the configuration has changed or the clock has
// gone back. It returns the floor that holds once the transaction has committed.
func (s *Store) widenPeriods(rest *pgx.Batch, generation int64, b *appendBatch) *periodFloor {
	floor := s.append.floor.Load()
	if floor.appliesTo(generation, b.config) && b.ms >= floor.ms {
		return floor
	}
	rest.Queue(s.q(`UPDATE surehook.disabled_periods SET after_key = $1 WHERE `+unsealed+` AND after_key > $1`), max(keyAt(b.ms)-1, 0))
	return &periodFloor{generation: generation, config: b.config, ms: b.ms}
}

// enabledSinceSQL reads up to $2 endpoints that may have been enabled after configuration
// version $1, each with a version at or after the change.
const enabledSinceSQL = `SELECT CASE WHEN p.` + unsealed + ` THEN e.changed ELSE least(e.changed, p.config) END, e.key, e.tenant, e.partner
	FROM surehook.endpoints e CROSS JOIN LATERAL (SELECT last_key, config FROM surehook.disabled_periods
		WHERE endpoint_key = e.key AND ended_at <> 0 ORDER BY version DESC LIMIT 1) p
	WHERE e.changed > $1 AND (p.` + unsealed + ` OR p.config > $1) LIMIT $2`

// SealPeriods implements admin.DB.
func (d adminDB) SealPeriods(ctx context.Context, endpoints ...int64) error {
	s := d.s
	generation := s.Lease().Generation
	ended, err := list(ctx, s, pgx.RowToStructByPos[struct{ Endpoint, Version int64 }], `SELECT endpoint_key, version FROM surehook.disabled_periods
		WHERE endpoint_key = ANY($1) AND ended_at <> 0 AND `+unsealed, endpoints)
	if err != nil || len(ended) == 0 {
		return err
	}
	var keys, versions []int64
	for _, period := range ended {
		keys = append(keys, period.Endpoint)
		versions = append(versions, period.Version)
	}
	if err := s.awaitAppends(ctx); err != nil {
		return err
	}
	return s.change(ctx, func(ctx context.Context, tx pgx.Tx) error {
		if s.Lease().Generation != generation {
			return unavailable("the database was restarted or restored; try again", nil)
		}
		t := s.adminTx(ctx, tx)
		last, err := t.LastEventKey()
		if err != nil {
			return err
		}
		// The period also includes the dead letters up to now.
		_, err = t.Exec(`UPDATE surehook.disabled_periods SET last_key = greatest(after_key, $3), config = (SELECT value FROM surehook.counters WHERE name = 'config')
			WHERE endpoint_key = ANY($1) AND (endpoint_key, version) IN (SELECT * FROM unnest($1::bigint[], $2::bigint[])) AND `+unsealed,
			keys, versions, max(last, keyAt(t.now)))
		return err
	})
}

// appendersSQL lists the transactions that may be storing events, other than by this session.
// Such a transaction takes this lock before the snapshot in which it reads the configuration.
const appendersSQL = `SELECT virtualtransaction FROM pg_catalog.pg_locks
	WHERE relation = 'surehook.event_keys'::regclass AND mode = 'RowExclusiveLock' AND granted
	AND database = (SELECT oid FROM pg_catalog.pg_database WHERE datname = current_database())`

// awaitAppends waits for the transactions that are storing events now, on any node. It
// polls, because a lock that waited for them would also block all later publishers.
func (s *Store) awaitAppends(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, writeLimit)
	defer cancel()
	running, err := list(ctx, s, pgx.RowTo[string], appendersSQL)
	for wait := time.Millisecond; err == nil && len(running) > 0; wait = min(2*wait, 200*time.Millisecond) {
		if !sleep(ctx, wait) {
			return unavailable("another transaction is still storing events; try again", ctx.Err())
		}
		running, err = list(ctx, s, pgx.RowTo[string], appendersSQL+` AND virtualtransaction = ANY($1)`, running)
	}
	return err
}

// LastEventKey implements admin.Tx. It opens only the partitions from yesterday on.
func (t *adminTx) LastEventKey() (int64, error) {
	if _, err := t.Now(); err != nil {
		return 0, err
	}
	var last int64
	err := t.tx.QueryRow(t.ctx, t.s.q(`SELECT coalesce(max(key), $1::bigint) FROM surehook.events WHERE key > $1::bigint`),
		pgx.QueryExecModeExec, max(keyAt(t.now-dayMs), 1)).Scan(&last)
	if err != nil {
		return 0, fmt.Errorf("finding the last event: %w", err)
	}
	return last, nil
}
