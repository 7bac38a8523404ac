// Package lifecycle coordinates an engine's shutdown with its calls and goroutines.
package lifecycle

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/surehook/surehook"
)

// ErrStopping refuses a call that arrives after shutdown has begun.
var ErrStopping = surehook.Errorf(surehook.Stopping, "the engine is stopping")

// Gate tracks the calls and goroutines that shutdown waits for.
type Gate struct {
	ctx    context.Context
	cancel context.CancelFunc
	tasks  sync.WaitGroup

	mu      sync.RWMutex // held for reading between Enter and Leave
	started bool
	stopped bool
}

// NewGate returns a gate that admits calls, even before Start.
func NewGate() *Gate {
	ctx, cancel := context.WithCancel(context.Background())
	return &Gate{ctx: ctx, cancel: cancel}
}

// Start marks the engine as started. It fails if it is repeated, or follows Close.
func (g *Gate) Start() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.started || g.stopped {
		return errors.New("engine: already started")
	}
	g.started = true
	return nil
}

// Alive returns nil between Start and Close.
func (g *Gate) Alive() error {
	if err := g.Enter(); err != nil {
		return err
	}
	defer g.Leave()
	if !g.started {
		return surehook.Errorf(surehook.Unavailable, "the engine has not been started")
	}
	return nil
}

// Enter admits a call that Close must wait for. After a nil error, the caller must call
// Leave, and must not enter again before that.
func (g *Gate) Enter() error {
	g.mu.RLock()
	if g.stopped {
		g.mu.RUnlock()
		return ErrStopping
	}
	return nil
}

// Leave ends a call that Enter admitted.
func (g *Gate) Leave() { g.mu.RUnlock() }

// EnterCancelable is Enter for a slow call. Cancel ends the returned context.
func (g *Gate) EnterCancelable(ctx context.Context) (_ context.Context, leave func(), err error) {
	if err := g.Enter(); err != nil {
		return nil, nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	unregister := context.AfterFunc(g.ctx, cancel)
	return ctx, func() {
		unregister()
		cancel()
		g.Leave()
	}, nil
}

// Context returns the context of background work, which Cancel ends.
func (g *Gate) Context() context.Context { return g.ctx }

// Go runs f in a goroutine that Wait waits for.
func (g *Gate) Go(f func()) { g.tasks.Go(f) }

// Cancel begins shutdown by ending Context.
func (g *Gate) Cancel() { g.cancel() }

// Close waits for the admitted calls, and refuses later ones.
func (g *Gate) Close() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.stopped = true
}

// Wait waits for the goroutines that Go started.
func (g *Gate) Wait() { g.tasks.Wait() }

// Sleep waits for a duration. It returns ctx's error if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// Await runs f, which may hang, and returns its error. If f is still running a grace
// period after ctx has ended, Await abandons it and returns ctx's error.
func Await(ctx context.Context, grace time.Duration, f func() error) error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
	}
	select {
	case err := <-done:
		return err
	case <-time.After(grace):
		return ctx.Err()
	}
}
