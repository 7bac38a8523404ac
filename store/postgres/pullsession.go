package postgres

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
)

// EndPullSession implements surehook.PullSessions. The endpoints' rows are locked by key, and
// the counter of the configuration last, as all do.
func (s *Store) EndPullSession(ctx context.Context, session int64, reason string, idle time.Duration, a *surehook.AuditEntry) (bool, error) {
	ended := false
	err := s.change(ctx, func(ctx context.Context, tx pgx.Tx) error {
		now, err := s.now(ctx, tx)
		if err != nil {
			return err
		}
		tag, err := tx.Exec(ctx, s.q(`UPDATE surehook.pull_sessions SET ended_at = $2, end_reason = $3 WHERE key = $1 AND ended_at = 0 AND seen_at <= $2 - $4::bigint`),
			session, now, reason, idle.Milliseconds())
		if ended = err == nil && tag.RowsAffected() == 1; !ended {
			return err
		}
		keys, err := collect(ctx, tx, pgx.RowTo[int64], s.q(`SELECT key FROM surehook.endpoints WHERE inbox = $1 AND inbox <> 0 AND NOT deleted AND enabled
			ORDER BY key FOR NO KEY UPDATE`), session)
		if err != nil {
			return err
		}
		if len(keys) > 0 {
			if _, err := tx.Exec(ctx, s.q(`WITH n AS (SELECT endpoint_key FROM surehook.sentinels WHERE endpoint_key = ANY($1) ORDER BY endpoint_key FOR UPDATE)
				UPDATE surehook.sentinels x SET ended_at = $2, settled = false FROM n WHERE x.endpoint_key = n.endpoint_key AND x.ended_at = 0`), keys, now); err != nil {
				return err
			}
			v, err := s.nextConfig(ctx, tx)
			if err != nil {
				return err
			}
			if _, err := tx.Exec(ctx, s.q(`UPDATE surehook.endpoints SET enabled = false, disabled_reason = $2, version = version + 1, updated_at = $3, changed = $4
				WHERE key = ANY($1)`), keys, surehook.ReasonSession, now, v); err != nil {
				return err
			}
		}
		return s.putAudit(ctx, tx, now, a)
	})
	return ended, err
}
