package schedule

import (
	"slices"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

// queue holds a lane's two backlogs, and moves rows in and out of them.
type queue struct {
	*env
	first, retries backlog
	prefetch       prefetch
	batcher        *batcher // nil unless the endpoint has batches
	toClaim        []int64  // events of the priority deliveries that are still in the store
}

// backlogs returns both backlogs, indexed by class.
func (q *queue) backlogs() [2]*backlog {
	return [2]*backlog{storage.FirstAttempts: &q.first, storage.Retries: &q.retries}
}

func (q *queue) rows() int    { return q.first.rows() + q.retries.rows() }
func (q *queue) running() int { return q.first.running + q.retries.running }
func (q *queue) due() bool    { return q.first.due() || q.retries.due() }

// waiting reports whether the lane may have anything to send.
func (q *queue) waiting() bool { return q.due() || q.rows() > 0 || len(q.toClaim) > 0 }

// markDue notes that the store may have due rows of a class.
func (q *queue) markDue(class storage.Class) {
	for _, b := range q.backlogs() {
		if b.in(class) {
			b.markDue()
		}
	}
}

func (q *queue) clearDue() {
	q.first.stored = storeEmpty
	q.retries.stored = storeEmpty
}

// expect notes when a row in the store will be due.
func (q *queue) expect(class storage.Class, t time.Time) {
	for _, b := range q.backlogs() {
		if !b.in(class) {
			continue
		}
		if b.nextDue.IsZero() || t.Before(b.nextDue) {
			b.nextDue = t
		}
	}
	q.wake(t)
}

// expectedDue marks the expected rows whose time has come, and reports whether there were any.
func (q *queue) expectedDue() (found bool) {
	for _, b := range q.backlogs() {
		switch {
		case b.nextDue.IsZero():
		case q.now.Before(b.nextDue):
			q.wake(b.nextDue)
		default:
			b.markDue()
			b.nextDue = time.Time{}
			found = true
		}
	}
	return found
}

// resetBatcher adds or removes the batching stage. The queue must be empty.
func (q *queue) resetBatcher() {
	q.batcher = nil
	if q.policy.Batch.Enabled() {
		q.batcher = &batcher{queue: q}
	}
}

// add queues a row, and then the rows that follow it in its sequence.
func (q *queue) add(b *backlog, it Item, followers []Item) {
	if q.batcher != nil {
		q.batcher.add(b, it, followers)
		return
	}
	b.add(it)
	q.refuse(followers) // batches were turned off during the claim
}

// requeue puts the unsent runs of a batch back at the front of their backlog.
func (q *queue) requeue(b *backlog, runs [][]Item) {
	for _, run := range slices.Backward(runs) {
		if q.batcher != nil {
			q.batcher.addFirst(b, run[0], run[1:])
			continue
		}
		run[0].batching = batching{} // batches were turned off during the request
		b.addFirst(run[0])
		q.refuse(run[1:])
	}
}

// refuse releases rows that the node has counted as queued.
func (q *queue) refuse(rows []Item) {
	for _, row := range rows {
		q.node.Dequeued(row.Payload)
	}
	q.actions.Release = append(q.actions.Release, rows...)
}

// take removes a row from a backlog, with its followers.
func (q *queue) take(b *backlog, i int) Item {
	if q.batcher != nil {
		return q.batcher.take(b, i)
	}
	it := b.remove(i)
	q.node.Dequeued(it.Payload)
	return it
}

// discard forgets a row whose epoch has ended. The store has freed it already.
func (q *queue) discard(b *backlog, i int) {
	q.actions.Discard = appendRows(q.actions.Discard, q.take(b, i))
	b.markDue()
}

func (q *queue) releaseAll() {
	q.toClaim = nil
	for _, b := range q.backlogs() {
		q.releaseIf(b, anyItem)
	}
}

func anyItem(*Item) bool { return true }

// releaseIf returns matching rows to the store. It tests the last row first.
func (q *queue) releaseIf(b *backlog, match func(*Item) bool) {
	var taken []Item
	for i := len(b.items) - 1; i >= 0; i-- {
		if match(&b.items[i]) {
			taken = append(taken, q.take(b, i))
		}
	}
	for _, it := range slices.Backward(taken) {
		q.actions.Release = appendRows(q.actions.Release, it)
	}
}

func (q *queue) releaseCanceled(canceled func(Payload) bool) {
	for _, b := range q.backlogs() {
		q.releaseIf(b, func(it *Item) bool {
			return slices.ContainsFunc(appendRows(nil, *it), func(row Item) bool { return canceled(row.Payload) })
		})
	}
}

// releaseLarge returns large rows to the store until the node's memory is within its limit.
func (q *queue) releaseLarge(b *backlog) {
	q.releaseIf(b, func(it *Item) bool {
		size := it.Payload.Size()
		if !Large(size) || !q.node.Memory().exceeded() {
			return false
		}
		q.prefetch.eventSize = max(q.prefetch.eventSize, size)
		return true
	})
}
