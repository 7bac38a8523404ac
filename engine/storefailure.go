package engine

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/claim"
	"github.com/surehook/surehook/internal/core/storage"
)

// How long a failure is reported if no write of its kind follows it.
const (
	failureLife  = time.Minute     // it may have been one broken connection
	diskFullLife = 5 * time.Minute // a full disk stays full
)

// StoreFailure returns why the latest events, claims or results could not be stored. It returns
// nil if they were stored, or if the failure was minutes ago. A store can fail in this way
// and still pass its health check, which needs no new disk space.
func (e *Engine) StoreFailure() error {
	var other error
	for _, write := range []*lastWrite{&e.writes.append, &e.writes.record, &e.writes.claim} {
		err := write.failure(e.now())
		if storage.IsDiskFull(err) {
			return err
		}
		if other == nil {
			other = err
		}
	}
	return other
}

// lastWrites keeps the kinds of write apart, because one may succeed while another fails.
type lastWrites struct{ append, record, claim lastWrite }

// lastWrite holds the failure of the latest write of one kind, or nil.
type lastWrite struct{ atomic.Pointer[writeFailure] }

type writeFailure struct {
	err   error
	until time.Time
}

func (w *lastWrite) note(err error, now func() time.Time) {
	switch {
	case err == nil:
		if w.Load() != nil { // a load is cheaper than a store
			w.Store(nil)
		}
	case storage.IsDiskFull(err):
		w.Store(&writeFailure{err: err, until: now().Add(diskFullLife)})
	case surehook.CodeOf(err) == surehook.Unavailable:
		w.Store(&writeFailure{err: err, until: now().Add(failureLife)})
	}
}

func (w *lastWrite) failure(now time.Time) error {
	f := w.Load()
	if f == nil || now.After(f.until) {
		return nil
	}
	return f.err
}

// watchedQueue is the dispatcher's view of the store. It notes the results of its writes.
type watchedQueue struct {
	surehook.Store
	e *Engine
}

func (q watchedQueue) Record(ctx context.Context, outcomes []surehook.Outcome, rules map[int64]surehook.HealthRule) (surehook.Recorded, error) {
	recorded, err := q.Store.Record(ctx, outcomes, rules)
	q.e.writes.record.note(err, q.e.now)
	return recorded, err
}

func (q watchedQueue) ClaimByClass(ctx context.Context, r claim.Request) ([]surehook.Claim, error) {
	claims, err := q.e.caps.Claimer.ClaimByClass(ctx, r)
	q.e.writes.claim.note(err, q.e.now)
	return claims, err
}
