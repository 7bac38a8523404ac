package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/store/internal/admin"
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

// partnerChangesSQL reads the changes after version $1: $2 of them, and those that share
// the last one's version.
const partnerChangesSQL = `SELECT p.changed, p.tenant, coalesce((SELECT t.partner FROM surehook.tenants t WHERE t.id = p.tenant), '')
	FROM (SELECT changed, tenant FROM surehook.partner_changes WHERE changed > $1 ORDER BY changed FETCH FIRST ($2::int) ROWS WITH TIES) p`

// PartnerChanges implements storage.ConfigFeed.
func (s *Store) PartnerChanges(ctx context.Context, version int64) (map[string]string, error) {
	type change struct {
		Version         int64
		Tenant, Partner string
	}
	out := make(map[string]string)
	for {
		page, err := list(ctx, s, pgx.RowToStructByPos[change], partnerChangesSQL, version, admin.FeedPage)
		if err != nil {
			return nil, err
		}
		for _, c := range page {
			out[c.Tenant] = c.Partner
			version = max(version, c.Version)
		}
		if len(page) < admin.FeedPage {
			return out, nil
		}
	}
}
