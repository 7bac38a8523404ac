package budget

import (
	"context"
	"errors"
	"sync"
	"time"
)

const (
	// slowResponse is the age from which a response can be cut off to free its memory.
	// It matches the time after which an upload counts as stalled.
	slowResponse = 2 * time.Second
	// reclaimEvery is how often a waiting caller checks for such responses.
	reclaimEvery = 250 * time.Millisecond
)

// NoTimeout makes a caller wait until its context ends.
const NoTimeout time.Duration = 0

// ErrBusy reports that a caller's turn did not come in time.
var ErrBusy = errors.New("the budget is in use")

// Queue is a semaphore for concurrency and memory that is fair between accounts.
type Queue struct {
	mu       sync.Mutex
	schedule schedule
	sending  []*Turn // oldest first
}

// NewQueue returns an empty Queue.
func NewQueue(limits Limits) *Queue {
	return &Queue{schedule: schedule{Limits: limits, accounts: map[Account]*share{}}}
}

// Turn is a caller's part of a Queue. Its fields are guarded by the Queue's lock.
type Turn struct {
	queue   *Queue
	share   *share
	state   turnState
	bytes   int64
	started chan struct{} // nil if the turn did not have to wait

	sendingSince time.Time
	abort        func()
}

// Stats returns the queue's current use.
func (q *Queue) Stats() Stats {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.schedule.total
}

// Acquire waits for a turn that reserves some memory, at most the account's share.
// It fails with ErrBusy after the timeout, or with the context's error.
func (q *Queue) Acquire(ctx context.Context, account Account, bytes int64, timeout time.Duration) (*Turn, error) {
	t := &Turn{queue: q, bytes: min(bytes, q.schedule.AccountBytes)}
	q.mu.Lock()
	q.schedule.enqueue(t, account)
	q.dispatch()
	if t.state == running {
		q.mu.Unlock()
		return t, nil
	}
	t.started = make(chan struct{})
	q.mu.Unlock()
	if err := q.await(ctx, t, timeout); err != nil {
		t.Release()
		return nil, err
	}
	return t, nil
}

func (q *Queue) await(ctx context.Context, t *Turn, timeout time.Duration) error {
	var expired <-chan time.Time
	if timeout != NoTimeout {
		expired = time.After(timeout)
	}
	reclaim := time.NewTicker(reclaimEvery)
	defer reclaim.Stop()
	for {
		select {
		case <-t.started:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-expired:
			return ErrBusy
		case <-reclaim.C:
			q.reclaimFor(t)
		}
	}
}

// dispatch starts every turn that can start. The caller holds the lock.
func (q *Queue) dispatch() {
	for t := q.schedule.start(); t != nil; t = q.schedule.start() {
		if t.started != nil {
			close(t.started)
		}
	}
}

// reclaimFor cuts off other accounts' oldest slow responses, if only their memory keeps t waiting.
func (q *Queue) reclaimFor(t *Turn) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.schedule.next() != t {
		return
	}
	needed := q.schedule.shortfall(t)
	for _, slow := range q.sending {
		if needed <= 0 || time.Since(slow.sendingSince) < slowResponse {
			return
		}
		if slow.share != t.share {
			slow.abort()
			needed -= slow.bytes
		}
	}
}

// send ends a running turn's work. Until Release, it holds only the memory of its
// response, and abort may be called to end the transfer.
func (t *Turn) send(bytes int64, abort func()) {
	q := t.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	t.sendingSince = time.Now()
	t.abort = abort
	q.sending = append(q.sending, t)
	q.schedule.move(t, sending, bytes)
	q.dispatch()
}

// Release returns the turn and its memory. It must be called exactly once.
func (t *Turn) Release() {
	q := t.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	if t.state == sending {
		q.sending = remove(q.sending, t)
	}
	q.schedule.move(t, released, 0)
	q.dispatch()
}
