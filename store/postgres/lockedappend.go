package postgres

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

// shortPatience is how long a call of Append waits for a locked owner. It also applies once
// some of its events are stored, because their deliveries start only when the call returns.
const shortPatience = 3 * time.Second

var (
	errOwnerLocked = storage.Partial(storage.Locked(unavailable("another database session has locked an event's owner; try again", nil)))
	errEventLocked = storage.Locked(unavailable(lockedMessage+"; try again", nil))
)

// lockedAppend is a call of Append while some events are locked out. It stores the others, and
// waits for the rest in the caller's goroutine, without a worker or a connection.
type lockedAppend struct {
	a        *appender
	job      *appendJob
	waiting  map[lockKey][]int // the indexes of the items that have no result yet
	partial  bool              // some items have one
	deadline time.Time
}

// storeAroundLocks returns an error if no item has a result. Otherwise the others get it as theirs.
func (a *appender) storeAroundLocks(ctx context.Context, j *appendJob) error {
	w := &lockedAppend{a: a, job: j, waiting: map[lockKey][]int{}, deadline: time.Now().Add(lockPatience)}
	for i := range j.items {
		key := lockKeyOf(j.items[i].Event)
		w.waiting[key] = append(w.waiting[key], i)
	}
	j.changed = false // a failed try may have set it
	if isNoWait(ctx) {
		a.locked.refresh() // other callers do that after each pause
	}
	err := w.run(ctx)
	if !w.partial {
		return err
	}
	for _, indexes := range w.waiting {
		for _, i := range indexes {
			j.out[i] = storage.Appended{Err: err}
		}
	}
	return nil
}

func (w *lockedAppend) run(ctx context.Context) error {
	for {
		keys := map[admission][]lockKey{}
		for key := range w.waiting {
			admission := w.a.locked.admit(key)
			keys[admission] = append(keys[admission], key)
		}
		err := w.storeAdmitted(keys[admitted], keys[admitAlone])
		sortAgain := errors.Is(err, errOwnerLocked)
		if err != nil && !sortAgain {
			return err
		}
		if len(w.waiting) == 0 {
			return nil
		}
		cause := errEventLocked
		if len(keys[ownerLocked]) > 0 {
			cause = errOwnerLocked
			w.hurry()
		}
		if time.Now().After(w.deadline) {
			return cause
		}
		if !sortAgain && !w.pause(ctx) {
			return cause
		}
	}
}

// pause reports whether to try again. An outbox event does not wait, because it stays in its outbox.
func (w *lockedAppend) pause(ctx context.Context) bool {
	if isNoWait(ctx) {
		return false
	}
	if w.job.items[0].Outbox != 0 || !sleep(ctx, lockedPoll) {
		return false
	}
	w.a.locked.refresh()
	return !w.a.s.closed.Load()
}

func (w *lockedAppend) hurry() {
	if soon := time.Now().Add(shortPatience); soon.Before(w.deadline) {
		w.deadline = soon
	}
}

// storeAdmitted returns errOwnerLocked if a worker has found a locked owner, in any job of its batch.
func (w *lockedAppend) storeAdmitted(free, backedOff []lockKey) error {
	err := w.store(free, false)
	if unexplainedLock(err) {
		err = w.isolate(free)
	}
	if err != nil {
		return err
	}
	return w.isolate(backedOff)
}

// unexplainedLock reports whether a job met a lock other than that of an owner's row.
func unexplainedLock(err error) bool {
	return storage.IsLocked(err) && !errors.Is(err, errOwnerLocked)
}

// isolate stores the keys' events apart from other calls, and finds the locked ones by bisection.
func (w *lockedAppend) isolate(keys []lockKey) error {
	if time.Now().After(w.deadline) {
		return nil
	}
	err := w.store(keys, true)
	if !unexplainedLock(err) {
		return err
	}
	if len(keys) == 1 {
		w.a.locked.backOff(keys[0])
		return nil
	}
	if err := w.isolate(keys[:len(keys)/2]); err != nil {
		return err
	}
	return w.isolate(keys[len(keys)/2:])
}

// store passes the keys' events to a worker as one job.
func (w *lockedAppend) store(keys []lockKey, alone bool) error {
	var indexes []int
	for _, key := range keys {
		indexes = append(indexes, w.waiting[key]...)
	}
	if indexes == nil {
		return nil
	}
	slices.Sort(indexes)
	part := &appendJob{version: w.job.version, alone: alone, out: make([]storage.Appended, len(indexes)), done: make(chan error, 1)}
	for _, i := range indexes {
		part.items = append(part.items, w.job.items[i])
		part.encoded = append(part.encoded, w.job.encoded[i])
	}
	if err := w.a.submit(part); err != nil {
		return err
	}
	if part.changed {
		return storage.ErrConfigChanged
	}
	for n, i := range indexes {
		w.job.out[i] = part.out[n]
	}
	for _, key := range keys {
		delete(w.waiting, key)
		if alone {
			w.a.locked.release(key)
		}
	}
	w.partial = true
	w.hurry()
	return nil
}
