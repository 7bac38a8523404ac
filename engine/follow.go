package engine

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// heard takes a notice of the store's: something was changed by another node, or
// in a caller's own transaction.
func (e *Engine) heard(c surehook.Change) {
	if c.Config || c.Erased {
		e.jobs.config.Wake()
	}
	if c.Outbox {
		e.jobs.outbox.Wake()
	}
	if c.Rows {
		e.disp.Look()
		e.signals.NotifyAll()
	}
	for _, key := range c.Endpoints {
		e.wake(key)
	}
}

// refreshed is reload after a change that is in the store already: whoever asked
// for it may be gone by now, and it must reach the lanes all the same. Where
// that fails, the configuration job goes on.
func (e *Engine) refreshed() {
	ctx, cancel := context.WithTimeout(context.Background(), refreshLimit)
	defer cancel()
	if err := e.reload(ctx); err != nil {
		e.log.Warn("cannot reload the configuration; retrying", "error", err)
		e.jobs.config.WakeIn(refreshRetry)
	}
}

const (
	refreshLimit = 5 * time.Second // on one reading of the configuration
	refreshEvery = 5 * time.Second // the oldest that a configuration gets, whoever changed it
	refreshRetry = 250 * time.Millisecond
)

// erasureCount is the store's count of erasures, which can repeat in another generation.
type erasureCount struct{ count, generation int64 }

// follow reads what others may have changed: the configuration, and which events
// are erased, so that no copy of one is sent from here.
func (e *Engine) follow(ctx context.Context) error {
	if err := e.reload(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, refreshLimit)
	defer cancel()
	n, err := e.store.Erasures(ctx)
	seen := erasureCount{count: n, generation: e.refresh.generation.Load()}
	if err != nil || seen == e.erasures {
		return err
	}
	e.disp.Recall()
	e.erasures = seen
	return nil
}

const (
	replayCheck = 30 * time.Second // between two looks for replays whose node is gone
	replayStale = time.Minute      // without progress
)
