package postgres

import (
	"context"
	"sync/atomic"

	"github.com/surehook/surehook/internal/core/endpoint/endpointsettings"
	"github.com/surehook/surehook/internal/core/storage"
)

// The data formats of events' fields. The enqueue functions have the same numbers.
const (
	formatScheduled  = endpointsettings.FormatDeliveryOptions
	formatAddressing = endpointsettings.FormatAddressing
)

// formatGuard refuses a field of events while an older node would ignore it.
type formatGuard struct {
	store  *Store
	format int
	field  string
	// adoptedIn saves the query once the format is in use. A failover can lose the adoption.
	adoptedIn atomic.Pointer[incarnation]
}

func (g *formatGuard) allow(ctx context.Context) error {
	in := g.store.incarnation.Load()
	if g.adoptedIn.Load() == in {
		return nil
	}
	inUse, err := g.store.adoptFormat(ctx, g.format)
	if err != nil {
		return err
	}
	if !inUse {
		return errOlderNode(g.field)
	}
	g.adoptedIn.Store(in)
	return nil
}

type guardedSchedule struct {
	storage.Schedule
	guard *formatGuard
}

func (g guardedSchedule) Allow(ctx context.Context) error { return g.guard.allow(ctx) }

type guardedAddressing struct {
	storage.Addressing
	guard *formatGuard
}

func (g guardedAddressing) Allow(ctx context.Context) error { return g.guard.allow(ctx) }
