package api

import (
	"context"
	"io"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/surehook/surehook/internal/core/system/budget"
	"github.com/surehook/surehook/internal/service/access"
)

const (
	stallAfter    = 2 * time.Second // how far an upload may fall behind its pace
	uploadTimeout = time.Minute     // the HTTP server's read timeout

	// bodiesPerCore is how many large bodies may wait in the run queue. One keeps each core busy.
	bodiesPerCore = 1
)

// uploadBudget bounds the memory of large request bodies. Bodies that are still
// arriving may take half of it for one key and three quarters for one tenant or
// partner. No body exceeds a quarter, so there is always room for another caller.
//
// A request waits for room as long as the uploads ahead of it make progress. It is
// refused if its own share is taken by stalled uploads. If several callers' stalled
// uploads take the whole budget, they are aborted.
type uploadBudget struct {
	size   int64
	memory *semaphore.Weighted
	// complete limits the bodies that a tenant or partner has decoded and stored at once to a
	// quarter of the budget. Each takes several times its size, and occupies the store's writer.
	complete *budget.Queue
	// gate precedes reading a body and decoding it, which take milliseconds for each megabyte.
	gate budget.Gate

	mu        sync.Mutex
	shares    map[access.Account]*share
	receiving map[*upload]struct{}
}

type share struct {
	owner access.Account
	size  int64
	room  *semaphore.Weighted
	users int // uploads that hold room or wait for it
}

// upload is a request body that tracks its progress.
type upload struct {
	body     io.Reader
	size     int64  // reserved bytes
	expected int64  // bytes per uploadTimeout that count as progress
	abort    func() // makes Read fail

	shares  []*share
	started time.Time
	due     atomic.Int64 // nanoseconds after started at which the upload is stalled
}

// Read implements io.Reader.
func (u *upload) Read(p []byte) (int, error) {
	n, err := u.body.Read(p)
	now := int64(time.Since(u.started))
	earned := int64(n) * (int64(uploadTimeout) / u.expected)
	u.due.Store(min(max(u.due.Load(), now-int64(stallAfter))+earned, now+int64(stallAfter)))
	return n, err
}

func (u *upload) stalled() bool { return int64(time.Since(u.started)) > u.due.Load() }

func newUploadBudget(size int64) *uploadBudget {
	return &uploadBudget{size: size, memory: semaphore.NewWeighted(size), gate: budget.NewGate(bodiesPerCore),
		complete: budget.NewQueue(budget.Limits{Turns: math.MaxInt, AccountTurns: math.MaxInt, Bytes: size, AccountBytes: size / 4}),
		shares:   map[access.Account]*share{}, receiving: map[*upload]struct{}{}}
}

// reserve waits for room. After a success, the caller must call received when it stops
// reading, and release when it no longer needs the body.
func (b *uploadBudget) reserve(ctx context.Context, c *access.Principal, u *upload) error {
	err := b.enter(ctx, u, access.Account{Key: c.Key.ID}, b.size/2)
	if err == nil && !c.IsPlatform() {
		err = b.enter(ctx, u, c.Account(), b.size-b.size/4)
	}
	if err == nil {
		err = b.wait(ctx, b.memory, u.size, func() error { b.abortStalled(); return nil })
	}
	if err != nil {
		b.received(u)
		return err
	}
	u.started = time.Now()
	u.due.Store(int64(stallAfter))
	b.mu.Lock()
	defer b.mu.Unlock()
	b.receiving[u] = struct{}{}
	return nil
}

// enter takes room in the owner's share.
func (b *uploadBudget) enter(ctx context.Context, u *upload, owner access.Account, size int64) error {
	b.mu.Lock()
	s := b.shares[owner]
	if s == nil {
		s = &share{owner: owner, size: size, room: semaphore.NewWeighted(size)}
		b.shares[owner] = s
	}
	s.users++
	b.mu.Unlock()
	err := b.wait(ctx, s.room, u.size, func() error {
		if b.stalledBytes(s)+u.size > s.size {
			return access.NewRateLimitError(access.LimitUploads, stallAfter, "too many uploads from this API key or its tenant are stalled or slow")
		}
		return nil
	})
	b.mu.Lock()
	defer b.mu.Unlock()
	if err != nil {
		b.leave(s)
		return err
	}
	u.shares = append(u.shares, s)
	return nil
}

// wait acquires n. While it waits, it calls check with mu held and gives up on an error.
func (b *uploadBudget) wait(ctx context.Context, room *semaphore.Weighted, n int64, check func() error) error {
	if room.TryAcquire(n) {
		return nil
	}
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		for tick := time.Tick(stallAfter / 10); ; {
			select {
			case <-ctx.Done():
				return
			case <-tick:
				b.mu.Lock()
				if err := check(); err != nil {
					cancel(err)
				}
				b.mu.Unlock()
			}
		}
	}()
	if room.Acquire(ctx, n) != nil {
		return context.Cause(ctx)
	}
	return nil
}

// stalledBytes sums the stalled uploads of a share, or all of them for nil.
func (b *uploadBudget) stalledBytes(s *share) (n int64) {
	for u := range b.receiving {
		if (s == nil || slices.Contains(u.shares, s)) && u.stalled() {
			n += u.size
		}
	}
	return n
}

func (b *uploadBudget) abortStalled() {
	if b.stalledBytes(nil) <= b.size-b.size/4 {
		return
	}
	for u := range b.receiving {
		if u.stalled() {
			u.abort()
		}
	}
}

func (b *uploadBudget) leave(s *share) {
	if s.users--; s.users == 0 {
		delete(b.shares, s.owner)
	}
}

// received returns an upload's room to its shares.
func (b *uploadBudget) received(u *upload) {
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.receiving, u)
	for _, s := range u.shares {
		s.room.Release(u.size)
		b.leave(s)
	}
}

func (b *uploadBudget) release(u *upload) { b.memory.Release(u.size) }
