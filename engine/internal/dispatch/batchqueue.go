package dispatch

import (
	"iter"
	"math/bits"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/retry"
)

// queuedBatches is how many full batches a backlog may hold.
const queuedBatches = 4

// batching is the part of an item that only endpoints with batches use.
type batching struct {
	// followers are the next rows of the item's sequence. They stay with it, so a
	// sequence is in one place: a backlog, or a single request.
	followers []item
	readyAt   time.Time // when it stops waiting for a full batch; zero if it does not wait
	splitTo   int       // the largest batch that it may join, after a larger one was rejected
	trial     *trial    // if set, followers has the other rows of a failed batch instead
}

// rows yields the item and then its followers. It yields copies, because a pointer
// would move every caller's item to the heap.
func (it *item) rows() iter.Seq[item] {
	return func(yield func(item) bool) {
		if !yield(*it) {
			return
		}
		for i := range it.followers {
			if !yield(it.followers[i]) {
				return
			}
		}
	}
}

func (it *item) dataSize() int {
	size := 0
	for row := range it.rows() {
		size += len(row.parcel.event.Data)
	}
	return size
}

// batchLimit returns the size of the largest batch that a row may be part of.
func (r *route) batchLimit(it *item) int {
	switch {
	case it.isolated || r.lastRetry(&it.Delivery):
		return 1
	case it.splitTo > 0:
		return min(it.splitTo, r.Batch.MaxEvents)
	}
	return r.Batch.MaxEvents
}

// lastRetry reports whether a delivery has failed before, and has one attempt left.
func (r *route) lastRetry(d *surehook.Delivery) bool {
	number := d.Attempt + 2 - d.FirstAttempt // of the next attempt, in the retry schedule
	return d.Last || number >= max(retry.Attempts(r.retry), 2)
}

// readyAt returns when a row that is queued now has waited long enough for its batch.
// Time in the store counts, so a backlog never waits.
func (r *route) readyAt(now time.Time, it *item) time.Time {
	if r.Batch.MaxWait == 0 || r.batchLimit(it) == 1 {
		return time.Time{}
	}
	if it.Attempt == 0 && !it.parcel.event.DeliverAt.IsZero() {
		return time.Time{} // a scheduled event is sent on time
	}
	since := it.Due
	if r.Ordered && it.Attempt == 0 {
		since = it.parcel.event.CreatedAt // Due is when the previous row of its sequence left
	}
	if since.After(now) {
		since = now // the store's clock is ahead
	}
	if end := since.Add(r.Batch.MaxWait); end.After(now) {
		return end
	}
	return time.Time{}
}

// ready reports whether a backlog has the rows for a request. If they are waiting for a
// full batch, it sets the timer. Callers hold mu.
func (l *lane) ready(now time.Time, b *backlog) bool {
	if len(b.items) == 0 {
		return false
	}
	if !now.Before(b.readyAt) || l.fillsBatch(b) {
		return true
	}
	if b.due && !l.d.memory.fits(b.occupied(), l.prefetch.eventSize, l.account.responsive(now)) {
		return true // no more rows can join
	}
	l.wake(b.readyAt)
	return false
}

func (l *lane) fillsBatch(b *backlog) bool {
	return b.rows() >= l.route.Batch.MaxEvents || b.bytes >= surehook.MaxBatchBytes
}

// regather completes the batch of an ordered endpoint. The store keeps back new rows
// of a sequence while the lane holds one, so the waiting rows are released, and then
// claimed again with the new ones. Callers hold mu.
func (l *lane) regather(now time.Time) {
	b := &l.first
	if !l.route.Ordered || l.unclaimed == 0 {
		return
	}
	if len(b.items) == 0 || l.fillsBatch(b) {
		return
	}
	if now.Before(b.readyAt) && b.rows()+l.unclaimed < l.route.Batch.MaxEvents {
		return
	}
	l.unclaimed = 0
	l.releaseIf(b, func(it *item) bool { return !it.readyAt.IsZero() })
}

// requestSize estimates the memory of the request that would start with a row. For a
// batch it is a power of two, so that a grant still covers it after more rows arrive.
func (l *lane) requestSize(b *backlog, it *item) int {
	size := it.parcel.size()
	if !l.route.Batch.Enabled() {
		return size
	}
	rows := min(b.rows(), l.route.batchLimit(it))
	expected := 1 << bits.Len(uint(b.bytes/b.rows()*rows))
	return max(size, min(expected, surehook.MaxBatchBytes))
}

// takeBatch takes the rows that go with a turn's first one. Only rows with the same
// limit share a batch, so the parts of a split batch do not mix with new rows.
// Callers hold mu.
func (l *lane) takeBatch(t *turn) *batchTurn {
	b := t.backlog
	batch := &batchTurn{turn: t, limit: t.route.batchLimit(&t.item)}
	if t.trial == nil {
		batch.addRun(t.item)
	} else {
		batch.runs = t.trial.runs
	}
	rows := 1 + len(t.followers)
	size := t.dataSize()
	for i := 0; i < len(b.items) && rows < batch.limit; {
		it := &b.items[i]
		if it.Epoch != t.Epoch || t.route.batchLimit(it) != batch.limit {
			i++
			continue
		}
		if size+len(it.parcel.event.Data) > surehook.MaxBatchBytes {
			break
		}
		rows += 1 + len(it.followers)
		size += it.dataSize()
		batch.addRun(l.take(b, i))
	}
	for i := range b.items {
		if i == 0 || b.items[i].readyAt.Before(b.readyAt) {
			b.readyAt = b.items[i].readyAt
		}
	}
	return batch
}

// requeue puts runs that were taken back at the front of their backlog, ready to be sent.
func (l *lane) requeue(b *backlog, runs [][]item) {
	if len(runs) == 0 {
		return
	}
	var parcels []*parcel
	items := make([]item, len(runs))
	for i, run := range runs {
		items[i] = run[0]
		items[i].followers = run[1:]
		items[i].readyAt = time.Time{}
		for row := range items[i].rows() {
			l.d.memory.requeue(row.parcel)
			parcels = append(parcels, row.parcel)
		}
	}
	l.lockRecalled(0, parcels) // recalls do not see rows that are taken
	defer l.mu.Unlock()
	b.insert(0, items...)
	if l.d.draining.Load() {
		l.release()
	}
}
