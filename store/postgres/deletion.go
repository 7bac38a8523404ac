package postgres

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook/store/internal/admin"
)

func (s *Store) writeDeletion(ctx context.Context, f func(admin.Tx) error) error {
	return s.reserve.spend(ctx, func() error {
		return s.changeByIndex(ctx, func(ctx context.Context, tx pgx.Tx) error {
			if err := s.reserve.excludeRefills(ctx, tx); err != nil {
				return err
			}
			return f(s.adminTx(ctx, tx))
		})
	})
}

// DeleteEvents implements admin.Tx.
func (t *adminTx) DeleteEvents(keys []int64) error {
	if err := t.noteErased(keys); err != nil {
		return err
	}
	_, err := t.s.pruneKeys(t.ctx, t.tx, keys)
	return err
}
