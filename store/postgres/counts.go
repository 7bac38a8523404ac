package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/row"
)

// Counts implements surehook.Store. The index endpoints_failing has no others.
func (s *Store) Counts(ctx context.Context) (surehook.Counts, error) {
	var out surehook.Counts
	var oldest int64
	err := s.read(ctx, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, s.q(`SELECT
			(SELECT count(*) FROM surehook.endpoints WHERE consecutive_failures >= 10 AND enabled AND NOT deleted),
			count(*) FILTER (WHERE expires_at > c.now), count(*) FILTER (WHERE expires_at <= c.now),
			coalesce((SELECT occurred_at FROM surehook.outbox ORDER BY id LIMIT 1), 0)
			FROM surehook.nodes, (SELECT surehook.clock() AS now OFFSET 0) c`)).Scan(&out.Failing, &out.Leases, &out.ExpiredLeases, &oldest)
	})
	out.Undispatched = at(oldest)
	return out, err
}

// Waiting implements surehook.Endpoints. In the order of dues the server counts in their index:
// left to itself, it may look through all that waits for others.
func (s *Store) Waiting(ctx context.Context, endpoint int64, most int) (surehook.Waiting, error) {
	return find(ctx, s, "endpoint", func(r pgx.CollectableRow) (w surehook.Waiting, err error) {
		return w, r.Scan(&w.Deliveries, intoTime{&w.Next})
	}, `SELECT (SELECT count(*) FROM (SELECT 1 FROM surehook.pending WHERE endpoint_key = $1 AND owner IS NULL ORDER BY due LIMIT $2) x),
		coalesce((SELECT due FROM surehook.pending WHERE endpoint_key = $1 AND owner IS NULL AND due < $3 ORDER BY due LIMIT 1), 0)`, endpoint, most, row.Parked)
}

// Nodes implements surehook.Store.
func (s *Store) Nodes(ctx context.Context) ([]surehook.Node, error) {
	return list(ctx, s, func(r pgx.CollectableRow) (n surehook.Node, err error) {
		return n, r.Scan(&n.Epoch, &n.Name, &n.Delivers, intoTime{&n.StartedAt}, &n.Lost)
	}, `SELECT epoch, name, delivers, started_at, expires_at <= surehook.clock() FROM surehook.nodes ORDER BY epoch`)
}
