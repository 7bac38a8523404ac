package schedule

import (
	"math/bits"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/endpoint/retry"
)

const (
	// queuedBatches is how many full batches a backlog may hold.
	queuedBatches = 4
	// maxFailedTrials bounds the extra requests to a receiver that accepts nothing. More than
	// one is allowed, because a trial can pick the event that causes the failure.
	maxFailedTrials = 3
)

// batching is the part of an Item that only endpoints with batches use.
type batching struct {
	// followers are the next rows of the item's sequence. They stay with it, so a
	// sequence is in one place: a backlog, or a single request.
	followers []Item
	readyAt   time.Time // when it stops waiting for a full batch; zero if it does not wait
	splitTo   int       // the largest batch that it may join, after a larger one was rejected
	trial     *trial    // if set, followers has the other rows of a failed batch instead
}

// appendRows appends an item and then its followers, as separate rows.
func appendRows(rows []Item, it Item) []Item {
	followers := it.followers
	it.followers = nil
	return append(append(rows, it), followers...)
}

// dataSize returns the bytes of event data of an item and its followers.
func dataSize(it *Item) int {
	size := len(it.Payload.Event().Data)
	for i := range it.followers {
		size += len(it.followers[i].Payload.Event().Data)
	}
	return size
}

// batchLimit returns the size of the largest batch that a row may be part of.
func batchLimit(p *Policy, it *Item) int {
	number := it.Attempt + 2 - it.FirstAttempt // of the next attempt, in the retry schedule
	lastRetry := it.Last || number >= max(retry.Attempts(p.retry), 2)
	switch {
	case it.isolated || lastRetry:
		return 1
	case it.splitTo > 0:
		return min(it.splitTo, p.Batch.MaxEvents)
	}
	return p.Batch.MaxEvents
}

// gathered sums up the items of a backlog.
type gathered struct {
	followers int
	bytes     int       // of event data
	readyAt   time.Time // no item has an earlier one
}

// batcher is the stage that gathers queued rows into batches. A lane has one only
// while its endpoint has batches.
type batcher struct {
	queue     *queue
	unclaimed int // rows stored since the oldest queued one was claimed, and not claimed themselves; see regather

	failedTrials int
	trialsSince  time.Time // the receiver's last success before those trials
}

func (s *batcher) add(b *backlog, it Item, followers []Item) {
	it.followers = followers
	it.readyAt = s.readyAt(&it)
	s.count(b, &it)
	b.add(it)
}

// addFirst queues a run at the front of a backlog, ready to be sent.
func (s *batcher) addFirst(b *backlog, it Item, followers []Item) {
	it.followers = followers
	it.readyAt = time.Time{}
	s.count(b, &it)
	b.addFirst(it)
}

func (s *batcher) count(b *backlog, it *Item) {
	if len(b.items) == 0 || it.readyAt.Before(b.gathered.readyAt) {
		b.gathered.readyAt = it.readyAt
	}
	b.gathered.followers += len(it.followers)
	b.gathered.bytes += dataSize(it)
}

func (s *batcher) take(b *backlog, i int) Item {
	it := b.remove(i)
	b.gathered.followers -= len(it.followers)
	b.gathered.bytes -= dataSize(&it)
	s.queue.node.Dequeued(it.Payload)
	for k := range it.followers {
		s.queue.node.Dequeued(it.followers[k].Payload)
	}
	return it
}

// readyAt returns when a row that is queued now has waited long enough for its batch.
// Time in the store counts, so a backlog never waits.
func (s *batcher) readyAt(it *Item) time.Time {
	policy := s.queue.policy
	now := s.queue.now
	if policy.Batch.MaxWait == 0 || batchLimit(policy, it) == 1 {
		return time.Time{}
	}
	if it.Attempt == 0 && !it.Payload.Event().DeliverAt.IsZero() {
		return time.Time{} // a scheduled event is sent on time
	}
	if policy.Ordered && it.Attempt > 0 {
		// A retry or a replay was claimed with the rest of its sequence. New events cannot
		// join it, and its owner's would wait behind it.
		return time.Time{}
	}
	since := it.Due
	if policy.Ordered {
		since = it.Payload.Event().CreatedAt // Due is when the previous row of its sequence left
	}
	since = s.queue.local(since)
	if since.After(now) {
		since = now // the store's clock has stepped back
	}
	if end := since.Add(policy.Batch.MaxWait); end.After(now) {
		return end
	}
	return time.Time{}
}

// waits reports whether a backlog has rows that are waiting for a full batch.
func (s *batcher) waits(b *backlog, responsive bool) bool {
	switch {
	case len(b.items) == 0, s.full(b):
		return false
	case !s.queue.now.Before(b.gathered.readyAt):
		return false
	case b.due(): // wait only if more rows can join
		return s.queue.node.Memory().fits(b.occupied(), s.queue.prefetch.eventSize, responsive)
	}
	return true
}

func (s *batcher) full(b *backlog) bool {
	return b.rows() >= s.queue.policy.Batch.MaxEvents || b.gathered.bytes >= surehook.MaxBatchBytes
}

func (s *batcher) claimBegan() {
	if len(s.queue.first.items) == 0 {
		s.unclaimed = 0
	}
}

func (s *batcher) claimed(rows int) {
	if len(s.queue.first.items) > 0 {
		s.unclaimed = max(s.unclaimed-rows, 0)
	}
}

// regather completes the batch of an ordered endpoint. The store keeps back new rows
// of a sequence while the lane holds one, so the waiting rows are released, and then
// claimed again with the new ones.
func (s *batcher) regather() {
	b := &s.queue.first
	policy := s.queue.policy
	switch {
	case !policy.Ordered, s.unclaimed == 0:
	case len(b.items) == 0, s.full(b):
	case s.queue.now.Before(b.gathered.readyAt) && b.rows()+s.unclaimed < policy.Batch.MaxEvents:
	default:
		s.unclaimed = 0
		s.queue.releaseIf(b, func(it *Item) bool { return !it.readyAt.IsZero() })
	}
}

// requestSize estimates the memory of the request that would start with a row. It is
// a power of two, so that a grant still covers it after more rows arrive.
func (s *batcher) requestSize(b *backlog, it *Item) int {
	rows := min(b.rows(), batchLimit(s.queue.policy, it))
	expected := 1 << bits.Len(uint(b.gathered.bytes/b.rows()*rows))
	return max(it.Payload.Size(), min(expected, surehook.MaxBatchBytes))
}

// takeBatch takes the rows that go with a first one. Only rows with the same limit
// share a batch, so the parts of a split batch do not mix with new rows.
func (s *batcher) takeBatch(b *backlog, first *Item) *Batch {
	policy := s.queue.policy
	batch := newBatch(s, first)
	rows := 1 + len(first.followers)
	size := dataSize(first)
	for i := 0; i < len(b.items) && rows < batch.limit; {
		it := &b.items[i]
		if it.Epoch != first.Epoch || batchLimit(policy, it) != batch.limit {
			i++
			continue
		}
		if size+len(it.Payload.Event().Data) > surehook.MaxBatchBytes {
			break
		}
		rows += 1 + len(it.followers)
		size += dataSize(it)
		batch.addRun(s.take(b, i))
	}
	for i := range b.items {
		if i == 0 || b.items[i].readyAt.Before(b.gathered.readyAt) {
			b.gathered.readyAt = b.items[i].readyAt
		}
	}
	return batch
}

// mayShrink reports whether the receiver could be up, so that smaller batches could succeed.
func (s *batcher) mayShrink(c *control) bool {
	if c.breaker.Restricts(true) {
		return false
	}
	return !c.lastSuccess.Equal(s.trialsSince) || s.failedTrials < maxFailedTrials
}

func (s *batcher) trialFailed(c *control) {
	if !c.lastSuccess.Equal(s.trialsSince) {
		s.trialsSince = c.lastSuccess
		s.failedTrials = 0
	}
	s.failedTrials++
}
