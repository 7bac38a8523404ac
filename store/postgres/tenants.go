package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// partnerChanged marks a tenant for the nodes that follow.
func (s *Store) partnerChanged(ctx context.Context, tx pgx.Tx, tenant string) error {
	v, err := s.nextConfig(ctx, tx)
	if err != nil {
		return err
	}
	_, err = tx.Exec(ctx, s.q(`INSERT INTO surehook.partner_changes (tenant, changed) VALUES ($1, $2)
		ON CONFLICT (tenant) DO UPDATE SET changed = $2`), tenant, v)
	return err
}

// Partners implements surehook.Tenants.
func (s *Store) Partners(ctx context.Context, version int64) (map[string]string, error) {
	out := make(map[string]string)
	err := s.read(ctx, func(tx pgx.Tx) error {
		rows, err := tx.Query(ctx, s.q(`SELECT p.tenant, coalesce(t.partner, '') FROM surehook.partner_changes p
			LEFT JOIN surehook.tenants t ON t.id = p.tenant WHERE p.changed > $1`), version)
		if err != nil {
			return err
		}
		var tenant, partner string
		_, err = pgx.ForEachRow(rows, []any{&tenant, &partner}, func() error {
			out[tenant] = partner
			return nil
		})
		return err
	})
	return out, err
}
