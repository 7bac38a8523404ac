package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/row"
)

// Due implements surehook.Queue by a skip scan: one index probe an endpoint,
// whatever the number of rows.
func (s *Store) Due(ctx context.Context) ([]surehook.EndpointDue, error) {
	var out []surehook.EndpointDue
	err := s.read(ctx, func(tx pgx.Tx) error {
		rows, err := tx.Query(ctx, s.q(`WITH RECURSIVE d AS (
			(SELECT endpoint_key, due FROM surehook.pending WHERE owner IS NULL ORDER BY endpoint_key, due LIMIT 1)
			UNION ALL
			SELECT n.endpoint_key, n.due FROM d, LATERAL (SELECT endpoint_key, due FROM surehook.pending
				WHERE owner IS NULL AND endpoint_key > d.endpoint_key ORDER BY endpoint_key, due LIMIT 1) n
		) SELECT endpoint_key, due FROM d WHERE due < $1`), row.Parked)
		if err != nil {
			return err
		}
		out, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (surehook.EndpointDue, error) {
			var d surehook.EndpointDue
			var due int64
			err := row.Scan(&d.EndpointKey, &due)
			d.Due = at(due)
			return d, err
		})
		return err
	})
	s.bounds.scanned(out, time.Now())
	return out, err
}

// heldSQL finds the endpoints that are paused, whose partners are suspended, or whose new
// URLs have passed no test yet.
const heldSQL = `SELECT e.key FROM surehook.partners p JOIN surehook.endpoints e ON e.tenant = '' AND e.partner = p.id AND NOT e.deleted WHERE p.suspended AND e.enabled
	UNION ALL SELECT e.key FROM surehook.partners p JOIN surehook.tenants t ON t.partner = p.id AND t.partner <> '' JOIN surehook.endpoints e ON e.tenant = t.id AND NOT e.deleted
	WHERE p.suspended AND e.enabled
	UNION ALL SELECT e.key FROM surehook.endpoints e WHERE e.limits LIKE '%"paused":true%' AND NOT e.deleted AND e.enabled
	UNION ALL SELECT e.key FROM surehook.endpoints e WHERE NOT e.enabled AND e.disabled_reason = 'url_changed' AND NOT e.deleted`

// PendingCount implements surehook.Queue.
func (s *Store) PendingCount(ctx context.Context) (surehook.PendingCount, error) {
	var n surehook.PendingCount
	var oldest int64
	err := s.read(ctx, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, s.q(`SELECT count(*) FILTER (WHERE owned), count(*) FILTER (WHERE ready AND NOT held), count(*) FILTER (WHERE NOT owned AND NOT ready),
			count(*) FILTER (WHERE ready AND held), coalesce(min(due) FILTER (WHERE ready AND NOT held), 0)
			FROM (SELECT p.owner IS NOT NULL AS owned, p.owner IS NULL AND p.due <= t.ms AS ready, p.endpoint_key IN (`+heldSQL+`) AS held, p.due
				FROM surehook.pending p, (SELECT surehook.clock() AS ms OFFSET 0) t) x`)).Scan(&n.Owned, &n.Due, &n.Waiting, &n.Held, &oldest)
	})
	n.OldestDue = at(oldest)
	return n, err
}
