package limiter

import "time"

const (
	stallFactor    = 4 // multiple of the usual latency from which a request may be hanging
	minStall       = 50 * time.Millisecond
	maxExtra       = 8           // requests during one silence
	assumedLatency = time.Second // before the first success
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
	s.latency += (took - s.latency) / 8
}

// stallAfter returns by how much a request must precede one that succeeded with
// the given latency to count as stalled.
func (s *silence) stallAfter(latency time.Duration) time.Duration {
	return max(stallFactor*max(s.latency, latency), minStall)
}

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
