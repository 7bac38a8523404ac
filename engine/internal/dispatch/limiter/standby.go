package limiter

import "time"

const (
	// standby is how long a node leaves a receiver to another. It is longer than
	// ceilingMemory, so that the node returns without old evidence.
	standby = 15 * time.Minute

	// A receiver is left to one node only up to a load that a single node can certainly send.
	singleNodeRate        = 1000 // requests per second
	singleNodeConcurrency = 512  // requests in flight

	// standbyRefusals is the share of refused requests above which a receiver is left to one
	// node. It is well below plausibleBackground, because the backoff of competing nodes can
	// hold their refusals near that rate while none of them sees a knee.
	standbyRefusals = 0.1
)

// StandbyUntil returns until when this node leaves the receiver to another one.
func (l *Limiter) StandbyUntil() time.Time { return l.standbyUntil }

// considerStandby leaves a receiver that has shown a limit to one node. Several nodes
// would each mistake the effects of the others' requests for background noise.
func (l *Limiter) considerStandby(now time.Time, r Request, outcome Outcome, status int) {
	nodes := l.config.Nodes
	switch {
	case !l.config.Secondary:
	case l.capacity.accepted.rate*float64(nodes) > singleNodeRate:
	case r.concurrency*nodes > singleNodeConcurrency:
	case l.showsLimit(r, outcome, status):
		l.standbyUntil = now.Add(standby)
	}
}

// showsLimit reports whether the receiver has shown a ceiling, a queue or frequent refusals.
func (l *Limiter) showsLimit(r Request, outcome Outcome, status int) bool {
	switch {
	case outcome == Succeeded:
		return l.capacity.confirmed.limited() || l.window.knee > 0 || l.start.foundQueue()
	case outcome == Failed && Refusal(status):
		// Other nodes may leave this one too few successes to find a knee.
		_, strength := l.history.excess(r.index, 0, standbyRefusals)
		return strength >= significance
	}
	return false
}
