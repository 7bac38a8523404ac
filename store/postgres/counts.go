package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/store/internal/admin"
)

// Counts implements storage.Runtime.
func (s *Store) Counts(ctx context.Context) (storage.Counts, error) {
	var out storage.Counts
	var oldest int64
	err := s.read(ctx, func(tx pgx.Tx) error {
		return tx.QueryRow(ctx, s.q(`SELECT
			(SELECT count(*) FROM surehook.endpoints e WHERE `+admin.FailingSQL+`),
			count(*) FILTER (WHERE expires_at > c.now), count(*) FILTER (WHERE expires_at <= c.now),
			coalesce((SELECT occurred_at FROM surehook.outbox ORDER BY id LIMIT 1), 0)
			FROM surehook.nodes, surehook.clock() c(now)`)).Scan(&out.Failing, &out.Leases, &out.ExpiredLeases, &oldest)
	})
	out.Undispatched = at(oldest)
	return out, err
}

// Nodes implements storage.Runtime.
func (s *Store) Nodes(ctx context.Context) ([]storage.Node, error) {
	return list(ctx, s, func(r pgx.CollectableRow) (n storage.Node, err error) {
		return n, r.Scan(&n.Epoch, &n.Name, &n.Delivers, intoTime{&n.StartedAt}, &n.Lost)
	}, `SELECT epoch, name, delivers, started_at, expires_at <= surehook.clock() FROM surehook.nodes ORDER BY epoch`)
}
