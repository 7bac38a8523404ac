package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/admin"
)

// DiscardDeadLetters implements surehook.DeadLetters.
func (s *Store) DiscardDeadLetters(ctx context.Context, keys []int64, a *surehook.AuditEntry) (int, error) {
	var gone int
	err := s.change(ctx, func(ctx context.Context, tx pgx.Tx) error {
		tag, err := tx.Exec(ctx, s.q(`DELETE FROM surehook.dead_letters WHERE key = ANY($1)`), keys)
		if err != nil {
			return err
		}
		if gone = int(tag.RowsAffected()); gone == 0 {
			return nil
		}
		return admin.Audit(s.adminTx(ctx, tx), a)
	})
	return gone, err
}
