package app

import (
	"context"

	"github.com/surehook/surehook"
)

// stopOnStoreFailure reports a store's permanent failure through Failed.
func (a *App) stopOnStoreFailure(store surehook.Store) {
	s, ok := store.(interface {
		Failed() <-chan struct{}
		Err() error
	})
	if !ok {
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
		case <-s.Failed():
			select {
			case a.failed <- s.Err():
			default: // already failing
			}
		}
	}()
}
