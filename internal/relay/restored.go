package relay

import (
	"context"
	"errors"

	"github.com/surehook/surehook/internal/core/engineparts"
)

var errRestored = errors.New("the store was restored from a backup, so no source is read until you run surehook resume")

// restored reports whether the store is paused for a restore. The channel is closed when that may have changed.
func (r *Relay) restored() (bool, <-chan struct{}) {
	pause, changed := engineparts.Of(r.opt.Engine).WatchPause()
	return pause != nil && pause.Restored, changed
}

// awaitResume waits while the store is paused for a restore. It returns false if ctx ends meanwhile.
func (r *Relay) awaitResume(ctx context.Context) bool {
	for {
		restored, changed := r.restored()
		if !restored {
			return true
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}
