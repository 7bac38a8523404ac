package postgres

import (
	"context"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/store/internal/admin"
)

// deleter implements admin.Deleter.
type deleter struct{ t *adminTx }

func (s *Store) writeDeletion(ctx context.Context, f func(admin.Tx, admin.Deleter) error) error {
	return s.reserve.spend(ctx, func() error {
		return s.changeByIndex(ctx, func(ctx context.Context, tx pgx.Tx) error {
			if err := s.reserve.excludeRefills(ctx, tx); err != nil {
				return err
			}
			t := s.adminTx(ctx, tx)
			return f(t, deleter{t})
		})
	})
}

func (d deleter) DropDeliveries(rows []surehook.Delivery) error {
	now, err := d.t.Now()
	if err != nil {
		return err
	}
	endpoints := byEndpoint(rows)
	for _, endpoint := range slices.Sorted(maps.Keys(endpoints)) {
		rows := endpoints[endpoint]
		if err := d.t.s.end(d.t.ctx, d.t.tx, endpoint, rows, surehook.EventUnavailable, millis(now), false, len(rows)); err != nil {
			return err
		}
	}
	return nil
}

func (d deleter) DeleteEvents(keys []int64) error {
	_, err := d.t.s.pruneKeys(d.t.ctx, d.t.tx, keys)
	return err
}

func (d deleter) EraseEvents(keys []int64) error {
	now, err := d.t.Now()
	if err != nil {
		return err
	}
	return d.t.s.eraseKeys(d.t.ctx, d.t.tx, keys, millis(now), &surehook.Erased{})
}
