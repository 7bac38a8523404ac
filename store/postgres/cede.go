package postgres

import "time"

// cedeEvery is how often the other nodes read which endpoints a draining node still holds.
const cedeEvery = 500 * time.Millisecond

// CedeEndpoints declares this node silent, which older nodes understand too. It keeps its lease, so
// its attempts in flight are not repeated, and still count toward their endpoints' limits.
func (m clusterMember) CedeEndpoints() {
	if m.ceding.Swap(true) {
		return
	}
	m.bg.Go(func() {
		for m.pause(cedeEvery) {
			lease := m.Lease()
			if len(lease.Nodes) <= 1 {
				continue
			}
			// After an error, the next round or the end of the lease passes the endpoints on.
			_ = m.do(m.ctx, m.q(`WITH silenced AS (UPDATE surehook.nodes SET silent_at = 0 WHERE epoch = $1 AND delivers RETURNING epoch)
				SELECT pg_notify($2, 'nodes') FROM silenced`), lease.Epoch, m.opt.Schema)
		}
	})
}

// nextSilence returns how long after a renewal this node counts as silent.
func (s *Store) nextSilence() time.Duration {
	if s.ceding.Load() {
		return 0
	}
	return s.silentAfter()
}
