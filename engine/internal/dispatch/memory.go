package dispatch

import (
	"sync/atomic"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
)

const (
	// inFlightFactor is the byte budget of requests in flight, as a multiple of Options.MaxMemory.
	inFlightFactor = 4
	// eventOverhead is about how many bytes an event has in memory besides its data.
	eventOverhead = 512
)

// parcel is the schedule.Payload that all deliveries of an event share.
type parcel struct {
	request.Parcel
	// charge is a separate object, so that an attempt can keep it and free the event.
	charge *charge
	// canceled has the endpoints at which a recall has found the event's delivery canceled.
	canceled atomic.Pointer[map[int64]bool]
}

func newParcel(e *surehook.Event) *parcel {
	return &parcel{Parcel: request.NewParcel(e), charge: &charge{size: int64(e.Size() + eventOverhead)}}
}

func parcelOf(p schedule.Payload) *parcel { return p.(*parcel) }

func (p *parcel) Size() int { return int(p.charge.size) }

// charge counts the deliveries that use one event's data.
type charge struct {
	size         int64
	held, queued atomic.Int32
}

// memory counts the bytes of event data that lanes and attempts hold, each event
// once, however many endpoints it goes to.
type memory struct {
	used   atomic.Int64 // queued or in flight
	queued atomic.Int64
}

// hold accounts for a row that enters a queue.
func (m *memory) hold(c *charge) {
	if c.held.Add(1) == 1 {
		m.used.Add(c.size)
	}
	m.requeue(c)
}

// requeue accounts for a row that returns to its queue after dequeue.
func (m *memory) requeue(c *charge) {
	if c.queued.Add(1) == 1 {
		m.queued.Add(c.size)
	}
}

// dequeue accounts for a row that leaves its queue. drop or requeue must follow.
func (m *memory) dequeue(c *charge) {
	if c.queued.Add(-1) == 0 {
		m.queued.Add(-c.size)
	}
}

func (m *memory) drop(c *charge) {
	if c.held.Add(-1) == 0 {
		m.used.Add(-c.size)
	}
}
