// Package groupcommit decides how long a transaction waits for more appends.
//
// A commit has a large fixed cost, so a busy store is cheapest when all publishers
// share each transaction. After a busy transaction, the next one therefore waits
// until as many callers have returned. A store that is not busy never waits.
package groupcommit

import (
	"sync/atomic"
	"time"
)

// The wait ends waitFactor times the last transaction's duration after its commit,
// but within these bounds.
const (
	waitFactor = 3
	minWait    = 5 * time.Millisecond
	maxWait    = 10 * time.Millisecond
)

// Waiter remembers the last transaction of a queue of jobs. Its zero value is ready
// for use, also by several goroutines.
type Waiter[Job any] struct {
	expected atomic.Pointer[expectation] // nil unless the last transaction was busy
}

type expectation struct {
	callers int
	until   time.Time
}

// Busy notes that a transaction worth waiting after has just ended.
func (w *Waiter[Job]) Busy(callers int, took time.Duration) {
	wait := min(max(waitFactor*took, minWait), maxWait)
	w.expected.Store(&expectation{callers: callers, until: time.Now().Add(wait)})
}

// Idle notes that the last transaction was small.
func (w *Waiter[Job]) Idle() { w.expected.Store(nil) }

// Await passes the jobs of returning callers to add, until the wait ends or full
// reports true.
func (w *Waiter[Job]) Await(jobs <-chan Job, add func(Job), full func() bool) {
	e := w.expected.Load()
	if e == nil {
		return
	}
	deadline := time.NewTimer(time.Until(e.until))
	defer deadline.Stop()
	for range e.callers - 1 { // the job that began the transaction may be from one of them
		if full() {
			return
		}
		select {
		case j := <-jobs:
			add(j)
		case <-deadline.C:
			return
		}
	}
}
