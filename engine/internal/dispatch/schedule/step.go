package schedule

import "time"

// StepBytes returns how much event data the transactions that record an ordered endpoint's
// outcomes may claim for the lane now. Their rows bypass the order of the due rows in the store.
// That starves none of those, because the result is zero unless the lane would claim them too.
func (l *Lane) StepBytes(now time.Time) int {
	l.setNow(now)
	g := &l.gate
	switch {
	case l.state != laneActive, l.draining(), !l.policy.live, l.queue.batcher != nil:
		return 0
	case g.role != roleSender, g.hold.active(), g.paused(now), g.breaker.Restricts(true):
		return 0
	case l.queue.rows() > l.claimer.depthFor(&l.queue.first)/2:
		return 0
	}
	available := l.node.Memory().available(g.account.responsive()) - l.queue.prefetch.eventSize
	if available < claimBytes {
		return 0
	}
	return available / 2
}

func (l *Lane) stepped(e Stepped) {
	l.queue.add(l.queue.backlogs()[e.Class], Item{Delivery: e.Delivery, Payload: e.Payload}, nil)
	if l.state == laneRetired {
		l.queue.releaseAll()
	}
	l.rowsAdded()
}
