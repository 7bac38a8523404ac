package engine

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// How long a failure is reported if no event follows it.
const (
	appendFailureLife = time.Minute     // it may have been one broken connection
	diskFullLife      = 5 * time.Minute // a full disk stays full
)

type appendFailure struct {
	err   error
	until time.Time
}

// AppendFailure returns why the store could not take the latest events. It returns nil
// if the store took them, or if the failure was minutes ago. A store can fail in this way
// and still pass its health check, which needs no new disk space.
func (e *Engine) AppendFailure() error {
	failure := e.appendFailure.Load()
	if failure == nil || e.now().After(failure.until) {
		return nil
	}
	return failure.err
}

// noteAppend takes the result of Store.Append.
func (e *Engine) noteAppend(err error) {
	switch {
	case err == nil:
		if e.appendFailure.Load() != nil { // a load is cheaper than a store
			e.appendFailure.Store(nil)
		}
	case storage.IsDiskFull(err):
		e.appendFailure.Store(&appendFailure{err: err, until: e.now().Add(diskFullLife)})
	case surehook.CodeOf(err) == surehook.Unavailable:
		e.appendFailure.Store(&appendFailure{err: err, until: e.now().Add(appendFailureLife)})
	}
}
