package sqlite

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/admin"
)

// DiscardDeadLetters implements surehook.DeadLetters.
func (s *Store) DiscardDeadLetters(_ context.Context, keys []int64, a *surehook.AuditEntry) (int, error) {
	var gone int
	err := s.change(func(c *conn) error {
		gone = 0
		for _, k := range keys {
			n, err := c.exec(`DELETE FROM dead_letters WHERE key = ?`, k)
			if err != nil {
				return err
			}
			gone += int(n)
		}
		if gone == 0 {
			return nil
		}
		return admin.Audit(s.adminTx(c), a)
	})
	return gone, err
}
