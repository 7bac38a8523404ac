package engine

import (
	"sync"
	"sync/atomic"
)

// inboxes know who waits for events, and where some have come.
type inboxes struct {
	acks [64]sync.Mutex // by inbox

	gave, acked atomic.Int64
}

// acking keeps others from acknowledging at an inbox until done is called.
func (x *inboxes) acking(key int64) (done func()) {
	m := &x.acks[uint64(key)%uint64(len(x.acks))]
	m.Lock()
	return m.Unlock
}

// PullStats counts what was pulled here since the start.
type PullStats struct {
	Readers int   // that wait for events now
	Given   int64 // events, each time that they were given out
	Acked   int64 // events that were acknowledged
	Dropped int64 // events that this process dropped from full inboxes and those of ended sessions
}

// PullStats tells how reading goes on this node.
func (e *Engine) PullStats() PullStats {
	return PullStats{Readers: e.signals.Subscribers(), Given: e.inboxes.gave.Load(), Acked: e.inboxes.acked.Load(), Dropped: e.trimmer.Dropped()}
}

// wake tells whoever delivers to an endpoint that rows came free or due there: its
// lane, or the readers of its inbox.
func (e *Engine) wake(endpoint int64) {
	e.disp.Wake(endpoint)
	if ep := e.index.Endpoint(endpoint); ep != nil && ep.Pulled() {
		e.signals.Notify(ep.Inbox)
	}
}
