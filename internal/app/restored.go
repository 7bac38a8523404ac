package app

import (
	"context"

	"github.com/surehook/surehook/internal/core/engineparts"
)

// stopFunc stops a part that has been started.
type stopFunc = func(context.Context) error

// runUnlessRestored runs a reader of sources whenever the store is not paused for a restore, until
// the workers stop. A rehearsal must not take production's messages, and after a real restore, the
// events that are carried over must come first. The store can also be restored under a running node.
func (a *App) runUnlessRestored(ctx context.Context, name string, start func() stopFunc) {
	var stop stopFunc // nil while the reader is not running
	follow := func(ctx context.Context) <-chan struct{} {
		pause, changed := engineparts.Of(a.Engine).WatchPause()
		switch restored := pause != nil && pause.Restored; {
		case !restored && stop == nil:
			stop = start()
		case restored && stop != nil:
			_ = stop(ctx) // it fails only if the workers are stopping
			stop = nil
		}
		return changed
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	changed, done := follow(ctx), make(chan struct{})
	go func() {
		defer close(done)
		for {
			select {
			case <-changed:
				changed = follow(ctx)
			case <-ctx.Done():
				return
			}
		}
	}()
	a.workers.push(name, func(ctx context.Context) error {
		cancel()
		<-done
		if stop == nil {
			return nil
		}
		return stop(ctx)
	})
}
