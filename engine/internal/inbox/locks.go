package inbox

import (
	"context"
	"sync"

	"github.com/surehook/surehook"
)

// Locks has a separate lock for each inbox, so that one that waits for the store delays no
// other. The zero value is ready to use.
type Locks struct {
	held sync.Map // by inbox: a channel that is closed when the lock is released
}

// Lock waits for an inbox's lock, or until ctx ends.
func (l *Locks) Lock(ctx context.Context, inbox int64) (unlock func(), err error) {
	released := make(chan struct{})
	for {
		other, taken := l.held.LoadOrStore(inbox, released)
		if !taken {
			return func() {
				l.held.Delete(inbox)
				close(released)
			}, nil
		}
		select {
		case <-other.(chan struct{}):
		case <-ctx.Done():
			return nil, surehook.Errorf(surehook.Unavailable, "another call for this inbox is still running; try again").WithCause(ctx.Err())
		}
	}
}
