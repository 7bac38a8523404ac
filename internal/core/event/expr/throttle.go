package expr

import (
	"context"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"
)

const (
	scopeShare = 10                     // a scope gets 1/scopeShare of a core
	scopeBurst = 500 * time.Millisecond // of unused time that it can catch up on
)

// scope is an endpoint's tenant or partner. The zero value is the platform.
type scope struct{ tenant, partner string }

// throttle limits expensive work to half of the cores. Each tenant or partner runs one
// task at a time, and then waits in proportion to the time that it used.
type throttle struct {
	cores *semaphore.Weighted

	mu       sync.Mutex
	accounts map[scope]*account
}

type account struct {
	turn    *semaphore.Weighted
	readyAt time.Time // guarded by turn
	users   int       // guarded by throttle.mu
}

func newThrottle() *throttle {
	return &throttle{cores: semaphore.NewWeighted(int64(max(runtime.GOMAXPROCS(0)/2, 1))), accounts: map[scope]*account{}}
}

// do runs task, unless ctx ends first.
func (t *throttle) do(ctx context.Context, o scope, task func()) error {
	a := t.open(o)
	defer time.AfterFunc(time.Second, func() { t.close(o, a) })
	if err := a.turn.Acquire(ctx, 1); err != nil {
		return err
	}
	defer a.turn.Release(1)
	if wait := time.Until(a.readyAt); wait > 0 && o != (scope{}) {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	if err := t.cores.Acquire(ctx, 1); err != nil {
		return err
	}
	defer t.cores.Release(1)
	start := time.Now()
	task()
	if earliest := start.Add(-scopeBurst); a.readyAt.Before(earliest) {
		a.readyAt = earliest
	}
	a.readyAt = a.readyAt.Add(scopeShare * time.Since(start))
	return nil
}

func (t *throttle) open(o scope) *account {
	t.mu.Lock()
	defer t.mu.Unlock()
	a := t.accounts[o]
	if a == nil {
		a = &account{turn: semaphore.NewWeighted(1)}
		t.accounts[o] = a
	}
	a.users++
	return a
}

// close drops an idle account. It is called with a delay, so that consecutive tasks
// share one account.
func (t *throttle) close(o scope, a *account) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if a.users--; a.users == 0 {
		delete(t.accounts, o)
	}
}
