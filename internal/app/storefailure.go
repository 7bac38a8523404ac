package app

import (
	"context"

	"github.com/surehook/surehook/internal/core/storage"
)

// stopOnStoreFailure reports a store's permanent failure through Failed.
func (a *App) stopOnStoreFailure(monitor storage.Monitor) {
	if monitor == nil {
		return
	}
	stopped := make(chan struct{})
	a.stack.push("the store monitor", func(context.Context) error {
		close(stopped)
		return nil
	})
	go func() {
		select {
		case <-stopped:
		case <-monitor.Failed():
			select {
			case a.failed <- monitor.Err():
			default: // already failing
			}
		}
	}()
}
