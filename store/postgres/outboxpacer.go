package postgres

import (
	"sync"
	"time"
)

const (
	quickPoll  = 40 * time.Millisecond  // between the starts of two reads while events arrive
	sleepAfter = 250 * time.Millisecond // without events
)

// The counter "asleep" is markAsleep, or the negated epoch of the node that polls quickly.
const (
	keepMark   = 0
	markAsleep = 1 // enqueue sends a notification
)

// outboxPacer decides when this node reads the outbox, in addition to the engine's slow poll.
//
// Transactions that notify commit one at a time, so enqueue notifies only while the outbox is
// marked as asleep. A node that finds events replaces the mark and polls quickly, unless another
// node already does. It doubles its wait while it finds nothing, and then restores the mark.
// The mark affects only latency: every node moves the events that it finds.
type outboxPacer struct {
	mu      sync.Mutex
	found   time.Time // when a read last found events
	oldest  int64     // the first row of that read
	resting bool      // this node has marked the outbox as asleep, or left the mark to another
}

// pacerAction is what a node does after a read.
type pacerAction struct {
	mark int64         // to write
	wait time.Duration // from the start of the read to the next; 0 leaves that to the slow poll
}

// next returns the step for the node with the given epoch.
func (p *outboxPacer) next(read outboxRead, epoch int64) pacerAction {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(read.events) == 0 {
		return p.afterEmpty(read.at)
	}
	stuck := read.events[0].ID == p.oldest
	p.oldest = read.events[0].ID
	p.found = read.at
	p.resting = read.poller != 0 && read.poller != epoch
	var step pacerAction
	if read.poller == 0 {
		step.mark = -epoch
	}
	if !p.resting && !stuck { // a move that failed is retried slowly
		step.wait = quickPoll
	}
	return step
}

func (p *outboxPacer) afterEmpty(now time.Time) pacerAction {
	if p.resting {
		return pacerAction{}
	}
	if quiet := now.Sub(p.found); quiet < sleepAfter {
		return pacerAction{wait: max(quiet, quickPoll)}
	}
	p.resting = true
	return pacerAction{mark: markAsleep}
}

// markFailed has a later step write the mark again.
func (p *outboxPacer) markFailed() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.resting = false
}
