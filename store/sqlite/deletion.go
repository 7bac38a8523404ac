package sqlite

import (
	"context"

	"github.com/surehook/surehook/store/internal/admin"
)

func (s *Store) writeDeletion(_ context.Context, f func(admin.Tx) error) error {
	return s.write(batchWeight, func(c *conn) error { return f(s.adminTx(c)) })
}

// DeleteEvents implements admin.Tx.
func (t *adminTx) DeleteEvents(keys []int64) error {
	for _, key := range keys {
		if err := deleteEvent(t.c, key); err != nil {
			return err
		}
	}
	return nil
}
