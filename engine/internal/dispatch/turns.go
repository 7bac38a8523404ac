package dispatch

import (
	"context"
	"fmt"
	"sync"
)

// Turns tracks the turns in progress, so that a caller can wait for them without also
// waiting for those that start later.
type Turns struct {
	recorder *recorder

	mu     sync.Mutex
	latest *sync.WaitGroup // the turns since the last wait, and the group before them
}

func newTurns(r *recorder) *Turns { return &Turns{recorder: r, latest: new(sync.WaitGroup)} }

// WaitRecorded returns when the outcomes of all attempts that began before the call are
// recorded, except for those that the store refuses. Unlike Dispatcher.Flush, it is for
// tests: it waits for responses, has no time limit of its own, and ignores other nodes.
func (t *Turns) WaitRecorded(ctx context.Context) error {
	if err := t.wait(ctx); err != nil {
		return fmt.Errorf("an attempt is still in flight: %w", err)
	}
	return t.recorder.recordQueued(ctx)
}

// begin counts a turn. Call Done on the result when the turn has passed on its outcomes.
func (t *Turns) begin() *sync.WaitGroup {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.latest.Add(1)
	return t.latest
}

// wait returns when every turn that began before the call has ended.
func (t *Turns) wait(ctx context.Context) error {
	ended := make(chan struct{})
	t.mu.Lock()
	earlier := t.latest
	t.latest = new(sync.WaitGroup)
	t.latest.Go(func() {
		earlier.Wait()
		close(ended)
	})
	t.mu.Unlock()
	select {
	case <-ended:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
