package engine

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// heard takes a notice of the store's: something was changed by another node, or
// in a caller's own transaction.
func (e *Engine) heard(c surehook.Change) {
	if c.Config {
		signal(e.changed)
	}
	if c.Erased {
		signal(e.erased)
	}
	if c.Outbox {
		signal(e.outbox)
	}
	if c.Rows {
		e.disp.Look()
		e.inboxes.all()
	}
	for _, key := range c.Endpoints {
		e.wake(key)
	}
}

// refreshed is reload after a change that is in the store already: whoever asked
// for it may be gone by now, and it must reach the lanes all the same. Where
// that fails, refreshLoop goes on.
func (e *Engine) refreshed() {
	ctx, cancel := context.WithTimeout(context.Background(), refreshLimit)
	defer cancel()
	if err := e.reload(ctx); err != nil {
		e.log.Warn("cannot reload the configuration; retrying", "error", err)
		signal(e.stale)
	}
}

const (
	refreshLimit = 5 * time.Second // on one reading of the configuration
	refreshEvery = 5 * time.Second // the oldest that a configuration gets, whoever changed it
	refreshRetry = 250 * time.Millisecond
)

// refreshLoop follows changes that were made past this engine, or that couldn't
// be read when they were made.
func (e *Engine) refreshLoop() {
	wait := time.NewTimer(refreshEvery)
	defer wait.Stop()
	for {
		select {
		case <-e.ctx.Done():
			return
		case <-e.stale:
			wait.Reset(refreshRetry)
		case <-e.changed:
			wait.Reset(1) // never 0: see lane.wake of engine/internal/dispatch
		case <-e.erased:
			wait.Reset(1) // never 0: see lane.wake of engine/internal/dispatch
		case <-wait.C:
			next := refreshEvery
			if err := e.follow(e.ctx); err != nil && e.ctx.Err() == nil {
				e.log.Warn("cannot load the configuration; retrying", "error", err)
				next = refreshRetry
			}
			wait.Reset(next)
		}
	}
}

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

// replayLoop takes up background replays that a node left behind.
func (e *Engine) replayLoop() {
	tick := time.NewTicker(replayCheck)
	defer tick.Stop()
	for {
		select {
		case <-e.ctx.Done():
			return
		case <-tick.C:
			if err := e.resumeReplays(e.ctx, replayStale); err != nil && e.ctx.Err() == nil {
				e.log.Warn("cannot list running replays; retrying", "error", err)
			}
		}
	}
}
