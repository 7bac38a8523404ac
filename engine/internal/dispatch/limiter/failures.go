package limiter

const (
	ambiguousRate    = 0.05 // background rate assumed for failures that do not report overload
	failureBurst     = 3    // failures above the background rate that count as chance
	uselessDecreases = 4    // consecutive decreases without effect that establish a background rate
	failureWindow    = 256  // responses over which rates are averaged
)

// failureMonitor learns the rate of failures that do not depend on load, so that
// a receiver that fails a share of its events is not throttled to one request.
type failureMonitor struct {
	background float64 // failure rate that lowering the limit did not remove
	recent     float64 // moving average of the failure rate
	excess     float64 // failures beyond the background rate (a cumulative sum)
	episode    episode
}

// episode is a series of decreases without growth in between.
type episode struct {
	before              float64 // the limit at its start
	settled             float64 // the limit after its first decrease
	decreases           int     // later decreases
	successes, failures float64 // since the limit settled
	progress            bool    // a request succeeded since the last decrease
}

// allowance returns the number of failures tolerated per success.
func (m *failureMonitor) allowance() float64 {
	rate := min(m.background, 0.9)
	return 2*rate/(1-rate) + ambiguousRate
}

// succeeded records a success. current means that the request started after the last decrease.
func (m *failureMonitor) succeeded(current bool) {
	m.episode.successes++
	m.episode.progress = m.episode.progress || current
	m.excess = max(m.excess-m.allowance(), 0)
	m.recent -= m.recent / failureWindow
	m.background = min(m.background, 2*m.recent)
	if m.background < 1e-4 {
		m.background = 0
	}
}

// tolerate records a failure and reports whether the background rate explains it.
func (m *failureMonitor) tolerate(limit float64, ambiguous bool) bool {
	m.episode.failures++
	m.recent += (1 - m.recent) / failureWindow
	if m.background == 0 && !ambiguous {
		return false
	}
	// Failures often return faster than successes, so a round trip's share may arrive together.
	if m.excess+1 > failureBurst+m.allowance()*max(limit, 8) {
		return false
	}
	m.excess++
	return true
}

// decreased records that a failure is about to lower the limit. It reports whether
// the previous decreases were useless, and then returns the limit before them.
func (m *failureMonitor) decreased(limit, floor float64, grown bool) (before float64, useless bool) {
	e := &m.episode
	switch {
	case grown || e.before == 0:
		*e = episode{before: limit}
		return 0, false
	case !e.progress:
		return 0, false // an uninterrupted run of failures is an outage or a loss of capacity
	case e.decreases == 0:
		e.settled, e.successes, e.failures = limit, 0, 0
	}
	e.decreases, e.progress = e.decreases+1, false
	if e.decreases < uselessDecreases || limit > max(e.settled*0.6, floor) {
		return 0, false
	}
	before = e.before
	m.setBackground(e.failures / (e.failures + e.successes))
	return before, true
}

func (m *failureMonitor) setBackground(rate float64) {
	*m = failureMonitor{background: rate, recent: rate}
}
