package sqlite

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/admin"
)

// deleter implements admin.Deleter.
type deleter struct {
	s *Store
	c *conn
}

func (s *Store) writeDeletion(_ context.Context, f func(admin.Tx, admin.Deleter) error) error {
	return s.write(batchWeight, func(c *conn) error { return f(s.adminTx(c), deleter{s, c}) })
}

func (d deleter) DropDeliveries(rows []surehook.Delivery) error {
	return d.s.end(d.c, rows, surehook.EventUnavailable, d.s.now(), false, len(rows))
}

func (d deleter) DeleteEvents(keys []int64) error {
	for _, key := range keys {
		if err := deleteEvent(d.c, key); err != nil {
			return err
		}
	}
	return nil
}

func (d deleter) EraseEvents(keys []int64) error { return d.s.eraseKeys(d.c, keys, &surehook.Erased{}) }
