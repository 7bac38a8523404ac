package limiter

import "time"

const (
	// stallFactor is the multiple of the usual latency from which a request may be hanging.
	// Ordinary variation rarely reaches it.
	stallFactor = 4
	// minStall keeps scheduling and network jitter from looking like a hang at a fast receiver.
	minStall = 50 * time.Millisecond
	// maxExtra is the most requests that one silence adds, because the receiver may be down.
	maxExtra = 8
	// assumedLatency stands for the usual latency before the first success. It is long, so
	// that a slow receiver's first requests do not look like hangs.
	assumedLatency = time.Second
	// latencyMemory is the number of successes over which the usual latency is averaged,
	// as in TCP's smoothed round-trip time.
	latencyMemory = 8
)

// silence notices that no request is being answered. They may all hang because of
// their events, so one more is allowed each time the silence doubles. If that one
// succeeds, the others count as stalled.
type silence struct {
	since   time.Time     // the last response, or the first start after it
	latency time.Duration // moving average over successes
	limit   int           // requests allowed in flight during the silence
	extra   int           // how often the silence has doubled
}

// responded ends the silence. Only a success updates the latency, because failures are often faster.
func (s *silence) responded(now time.Time, r Request, outcome Outcome) {
	s.since = now
	s.extra = 0
	s.limit = 0
	if outcome != Succeeded {
		return
	}
	took := now.Sub(r.started)
	if s.latency == 0 {
		s.latency = took
	}
	s.latency += (took - s.latency) / latencyMemory
}

// stallAfter returns by how much a request must precede one that succeeded with
// the given latency to count as stalled.
func (s *silence) stallAfter(latency time.Duration) time.Duration {
	return max(stallFactor*max(s.latency, latency), minStall)
}

// blocked allows one more request if the silence has doubled. It returns when it will
// double next, or the zero time after maxExtra doublings.
func (s *silence) blocked(now time.Time, inFlight int) time.Time {
	wait := s.stallAfter(0)
	if s.latency == 0 {
		wait = s.stallAfter(assumedLatency)
	}
	for ; s.extra < maxExtra; s.extra++ {
		if next := s.since.Add(wait << s.extra); now.Before(next) {
			return next
		}
		s.limit = inFlight + 1
	}
	return time.Time{}
}
