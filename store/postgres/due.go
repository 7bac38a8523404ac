package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
	"github.com/surehook/surehook/store/internal/row"
)

// dueSQL skips from each endpoint's first free row to the next endpoint's: $2 of them, after key $1.
const dueSQL = `WITH RECURSIVE d AS (
	(SELECT endpoint_key, due FROM surehook.pending WHERE owner IS NULL AND endpoint_key > $1 ORDER BY endpoint_key, due LIMIT 1)
	UNION ALL
	SELECT n.endpoint_key, n.due FROM d, LATERAL (SELECT endpoint_key, due FROM surehook.pending
		WHERE owner IS NULL AND endpoint_key > d.endpoint_key ORDER BY endpoint_key, due LIMIT 1) n
) SELECT endpoint_key, due FROM d LIMIT $2`

// DueEndpoints implements storage.Queue by a skip scan: one index probe for each endpoint.
func (s *Store) DueEndpoints(ctx context.Context) ([]storage.EndpointDue, error) {
	type first struct{ Endpoint, Due int64 }
	if err := s.syncClock(ctx); err != nil {
		return nil, err
	}
	var out []storage.EndpointDue
	after := int64(-1)
	for {
		page, err := listByIndex(ctx, s, pgx.RowToStructByPos[first], dueSQL, after, row.DuePage)
		if err != nil {
			return nil, err
		}
		for _, f := range page {
			if f.Due < row.Parked {
				out = append(out, storage.EndpointDue{EndpointKey: f.Endpoint, Due: at(f.Due)})
			}
			after = max(after, f.Endpoint)
		}
		if len(page) < row.DuePage {
			s.bounds.scanned(out, s.clock.now(), time.Now())
			return out, nil
		}
	}
}

// syncClock reads the database's clock, because a scan may follow a suspend. The lease has
// then run out by the wall clock, while the timer of its renewal stood still.
func (s *Store) syncClock(ctx context.Context) error {
	sent := time.Now()
	ms, err := find(ctx, s, "time", pgx.RowTo[int64], `SELECT surehook.clock()`)
	if err != nil {
		return err
	}
	s.clock.observe(ms, sent)
	if lease := s.Lease(); !lease.Lasts(sent, lease.Length*3/4) {
		s.renewSoon()
	}
	return nil
}

// heldSQL finds the endpoints that are paused, whose tenants or partners are suspended, or whose new
// URLs have passed no test yet. While the installation is paused, it finds all.
const heldSQL = `SELECT e.key FROM surehook.partners p JOIN surehook.endpoints e ON e.tenant = '' AND e.partner = p.id AND NOT e.deleted WHERE p.suspended AND e.enabled
	UNION ALL SELECT e.key FROM surehook.partners p JOIN surehook.tenants t ON t.partner = p.id AND t.partner <> '' JOIN surehook.endpoints e ON e.tenant = t.id AND NOT e.deleted
	WHERE p.suspended AND e.enabled
	UNION ALL SELECT e.key FROM surehook.tenants t JOIN surehook.endpoints e ON e.tenant = t.id AND NOT e.deleted WHERE t.status = 'suspended' AND e.enabled
	UNION ALL SELECT e.key FROM surehook.endpoints e WHERE e.limits LIKE '%"paused":true%' AND NOT e.deleted AND e.enabled
	UNION ALL SELECT e.key FROM surehook.endpoints e WHERE NOT e.enabled AND e.disabled_reason = 'url_changed' AND NOT e.deleted
	UNION ALL SELECT e.key FROM surehook.settings s CROSS JOIN surehook.endpoints e WHERE s.name = '` + admin.PauseSetting + `'`

// PendingCount implements storage.Backlog.
func (s *Store) PendingCount(ctx context.Context) (storage.PendingCount, error) {
	var n storage.PendingCount
	var oldest int64
	err := s.read(ctx, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, s.q(`SELECT count(*) FILTER (WHERE owned), count(*) FILTER (WHERE ready AND NOT held), count(*) FILTER (WHERE NOT owned AND NOT ready AND NOT (parked AND held)),
			count(*) FILTER (WHERE (ready OR parked) AND held), coalesce(min(due) FILTER (WHERE ready AND NOT held), 0)
			FROM (SELECT p.owner IS NOT NULL AS owned, p.owner IS NULL AND p.due <= t.ms AS ready, p.endpoint_key IN (`+heldSQL+`) AS held, p.due,
				`+row.AwaitsTurn+` AS parked
				FROM surehook.pending p, surehook.clock() t(ms)) x`)).Scan(&n.Owned, &n.Due, &n.Waiting, &n.Held, &oldest)
	})
	n.OldestDue = at(oldest)
	return n, err
}
