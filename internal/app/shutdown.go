package app

import (
	"context"
	"errors"
	"time"

	"github.com/surehook/surehook/internal/core/engineparts"
)

// lastRequests is the end of the grace period, in which the API finishes the requests that it has begun.
const lastRequests = 500 * time.Millisecond

// Stop drains and stops everything. The API accepts events until the attempts in flight have
// ended. Attempts that are still running when ctx ends are canceled, and their outcomes recorded.
func (a *App) Stop(ctx context.Context) error {
	var drained <-chan struct{}
	if a.acceptsEvents {
		parts := engineparts.Of(a.Engine)
		drained = parts.Drain()
		if cluster := parts.Store.Cluster(); cluster != nil {
			cluster.CedeEndpoints()
		}
	}
	a.stopping.Store(true)
	err := a.workers.unwind(ctx)
	if drained != nil {
		awaitDrain(ctx, drained)
	}
	return errors.Join(err, a.stack.unwind(ctx))
}

func awaitDrain(ctx context.Context, drained <-chan struct{}) {
	if deadline, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, deadline.Add(-lastRequests))
		defer cancel()
	}
	select {
	case <-drained:
	case <-ctx.Done():
	}
}
