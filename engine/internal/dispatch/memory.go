package dispatch

import (
	"sync/atomic"

	"github.com/surehook/surehook/engine/internal/dispatch/fairshare"
)

// claimBytes is what a lane may claim although memory is over its limit, so that
// lanes that hold much don't slow down those that hold little.
const claimBytes = 64 << 10

// inFlightFactor is the byte budget of requests in flight, as a multiple of
// Options.MaxMemory.
const inFlightFactor = 4

// memory counts the bytes of event data that lanes and attempts hold, each event
// once, however many endpoints it goes to. The limit applies to queued events;
// the fair scheduler bounds those in flight.
type memory struct {
	limit  int64
	used   atomic.Int64 // queued or in flight
	queued atomic.Int64
}

// references counts the users of one event's data.
type references struct{ held, queued atomic.Int32 }

func large(size int) bool { return size > fairshare.FreeBytes }

// hold accounts for a row that enters a queue.
func (m *memory) hold(p *parcel) {
	if p.refs.held.Add(1) == 1 {
		m.used.Add(int64(p.size()))
	}
	m.requeue(p)
}

// requeue accounts for a row that returns to its queue after dequeue.
func (m *memory) requeue(p *parcel) {
	if p.refs.queued.Add(1) == 1 {
		m.queued.Add(int64(p.size()))
	}
}

// dequeue accounts for a row that leaves its queue. drop must follow.
func (m *memory) dequeue(p *parcel) {
	if p.refs.queued.Add(-1) == 0 {
		m.queued.Add(-int64(p.size()))
	}
}

func (m *memory) drop(p *parcel) {
	if p.refs.held.Add(-1) == 0 {
		m.used.Add(-int64(p.size()))
	}
}

// available returns how many more bytes a lane may queue. Half of the limit is
// reserved for responsive endpoints.
func (m *memory) available(responsive bool) int {
	if responsive {
		return int(m.limit - m.queued.Load())
	}
	return int(m.limit/2 - m.queued.Load())
}

func (m *memory) exceeded() bool { return m.queued.Load() > m.limit }

// guaranteed returns how many small rows a queue may hold without available memory.
func (m *memory) guaranteed() int {
	if m.queued.Load() <= 2*m.limit {
		return queueMin
	}
	return 1
}

// fits reports whether a queue of n rows may take one more.
func (m *memory) fits(n, size int, responsive bool) bool {
	return size <= m.available(responsive) || (!large(size) && n < m.guaranteed())
}
