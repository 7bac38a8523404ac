package postgres

import "time"

// handOverEvery is how often the other nodes read which endpoints a draining node still holds.
const handOverEvery = 500 * time.Millisecond

// HandOver declares this node silent, which older nodes understand too. It keeps its lease, so
// its attempts in flight are not repeated, and still count toward their endpoints' limits.
func (m clusterMember) HandOver() {
	if m.handingOver.Swap(true) {
		return
	}
	m.bg.Go(func() {
		for m.pause(handOverEvery) {
			lease := m.Lease()
			if len(lease.Nodes) <= 1 {
				continue
			}
			// After an error, the next round or the end of the lease hands the endpoints over.
			_ = m.do(m.ctx, m.q(`WITH silenced AS (UPDATE surehook.nodes SET silent_at = 0 WHERE epoch = $1 AND delivers RETURNING epoch)
				SELECT pg_notify($2, 'nodes') FROM silenced`), lease.Epoch, m.opt.Schema)
		}
	})
}

// nextSilence returns how long after a renewal this node counts as silent.
func (s *Store) nextSilence() time.Duration {
	if s.handingOver.Load() {
		return 0
	}
	return s.silentAfter()
}
