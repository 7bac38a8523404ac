package postgres

import (
	"context"
	"sync/atomic"

	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/storage"
)

// formatScheduled is the data format of scheduled events. surehook.enqueue_at has the same number.
const formatScheduled = endpointsettings.FormatDeliveryOptions

// guardedSchedule refuses scheduled events while an older node would deliver them at once.
type guardedSchedule struct {
	storage.Schedule
	store   *Store
	adopted atomic.Bool // a format stays in use, so the database is asked until it is
}

func (g *guardedSchedule) Allow(ctx context.Context) error {
	if g.adopted.Load() {
		return nil
	}
	inUse, err := g.store.adoptFormat(ctx, formatScheduled)
	if err != nil {
		return err
	}
	if !inUse {
		return errOlderNode("deliver_at")
	}
	g.adopted.Store(true)
	return nil
}
