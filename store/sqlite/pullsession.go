package sqlite

import (
	"context"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/admin"
)

// EndPullSession implements surehook.PullSessions.
func (s *Store) EndPullSession(_ context.Context, session int64, reason string, idle time.Duration, a *surehook.AuditEntry) (bool, error) {
	ended := false
	err := s.change(func(c *conn) error {
		now := s.now()
		n, err := c.exec(`UPDATE pull_sessions SET ended_at = ?, end_reason = ? WHERE key = ? AND ended_at = 0 AND seen_at <= ?`, now, reason, session, now.Add(-idle))
		if ended = err == nil && n == 1; !ended {
			return err
		}
		keys, err := c.int64s(`SELECT key FROM endpoints WHERE inbox = ? AND inbox <> 0 AND deleted = 0 AND enabled = 1 ORDER BY key`, session)
		if err != nil {
			return err
		}
		for _, key := range keys {
			if _, err := c.exec(`UPDATE endpoints SET enabled = 0, disabled_reason = ?, version = version + 1, updated_at = ? WHERE key = ?`,
				surehook.ReasonSession, now, key); err != nil {
				return err
			}
			if _, err := c.exec(`UPDATE sentinels SET ended_at = ?, settled = 0 WHERE endpoint_key = ? AND ended_at = 0`, now, key); err != nil {
				return err
			}
			if err := s.bumpConfig(c, key); err != nil {
				return err
			}
		}
		return admin.Audit(s.adminTx(c), a)
	})
	return ended, err
}
