package sqlite

import (
	"context"
	"time"
)

// RecordKeyUse implements storage.Keys.
func (s *Store) RecordKeyUse(_ context.Context, used map[int64]time.Time) error {
	return s.change(func(c *conn) error {
		for key, at := range used {
			if _, err := c.exec(`UPDATE api_keys SET last_used_at = ? WHERE key = ? AND last_used_at < ?`, at, key, at); err != nil {
				return err
			}
		}
		return nil
	})
}
