package egress

import "time"

// A single-threaded server that supports keep-alive serves one connection until the client
// closes it. Other connections wait in its listen backlog, and their requests would time out.
// The pool therefore closes an origin's only accepted connection while others are waiting.

const (
	// displacementSlack is how much longer than the previous attempt a trial waits.
	displacementSlack = 100 * time.Millisecond
	// displacementTimeoutDivisor bounds a trial to a part of the time that was left of that attempt.
	displacementTimeoutDivisor = 4
	// minTrialInterval is the number of displacements between the first two trials. It then doubles.
	minTrialInterval = 8
)

// displacement is what the pool knows about how many connections an origin serves at once.
//
// A concurrent server looks the same as a single-threaded one until it accepts a second
// connection. Some displacements are therefore trials, which keep the first connection open and
// unused for a while.
type displacement struct {
	waiting  int // established connections on which the server has not yet sent anything
	accepted int // open connections that completed a TLS handshake, or were kept after a response

	count     int // displacements since the origin last had two accepted connections
	nextTrial int // the count at which the next trial is due
	inTrial   bool
}

// due reports whether one connection may be keeping the server from the others.
func (h *displacement) due() bool { return h.accepted == 1 && h.waiting > 0 }

// accept counts a waiting connection as accepted.
func (h *displacement) accept() {
	h.waiting--
	h.accepted++
	if h.accepted > 1 {
		h.count = 0
		h.nextTrial = 0
	}
}

// trialAfter returns the length of a trial, from the duration and the spare time of an attempt.
func trialAfter(took, spare time.Duration) time.Duration {
	return min(took+displacementSlack, spare/displacementTimeoutDivisor)
}

// established records a TCP connection. The kernel completes it before the server accepts it.
func (p *pool) established(c *conn) {
	p.mu.Lock()
	defer p.unlock()
	c.stage = stageWaiting
	c.host.displacement.waiting++
	p.displace(c.host)
}

// connStage says which of its origin's displacement counters includes a connection.
type connStage int

const (
	stageNone connStage = iota
	stageWaiting
	stageAccepted
)

// markAccepted records that the server serves c. The caller holds the pool's lock.
func (c *conn) markAccepted() {
	if c.stage == stageWaiting {
		c.stage = stageAccepted
		c.host.displacement.accept()
		wakeFirst(&c.host.wait) // a connection in a trial is free again
	}
}

// markClosed removes c from the counters. The caller holds the pool's lock.
func (c *conn) markClosed() {
	switch c.stage {
	case stageWaiting:
		c.host.displacement.waiting--
	case stageAccepted:
		c.host.displacement.accepted--
	}
	c.stage = stageNone
}

// abandon closes an established connection that could not be set up.
func (p *pool) abandon(c *conn) {
	p.mu.Lock()
	c.markClosed()
	p.unlock()
	c.close()
}

// displace closes the idle connection of h if a displacement is due, at once or after a trial.
func (p *pool) displace(h *hostPool) {
	state := &h.displacement
	if !state.due() || h.idle.size == 0 {
		return
	}
	if state.inTrial {
		return
	}
	idle := h.idle.front.item
	if state.count < state.nextTrial {
		state.count++
		p.drop(idle)
		return
	}
	state.nextTrial = 2*state.count + minTrialInterval
	state.inTrial = true
	time.AfterFunc(idle.trial, func() {
		p.mu.Lock()
		defer p.unlock()
		state.inTrial = false
		p.displace(h)
	})
}
