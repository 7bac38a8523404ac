package limiter

import "time"

const (
	latencyTolerance   = 1.3                   // multiple of the baseline that is still stable
	latencySlack       = 20 * time.Millisecond // added to it for scheduling and network jitter
	sharedRounds       = 5                     // slow rounds in which other nodes must have backed off too
	longLatency        = 2 * time.Second       // from which a short queue can cause timeouts
	minRound, maxRound = 8, 32                 // requests in a round
)

type verdict int

const (
	keep verdict = iota
	decrease
	restore
)

// latencyMonitor detects a receiver that queues requests. A queue delays nearly
// every response, while ordinary variance delays only some.
type latencyMonitor struct {
	baseline   float64 // mean latency without a queue, in nanoseconds
	round      round
	trial      trial
	shared     bool    // other nodes send to the same receiver
	slowRounds int     // consecutive rounds that looked like a queue
	lowestSlow float64 // their lowest mean latency
}

// round is a sample of consecutively started requests. Sampling by completion
// instead would favor the fast ones.
type round struct {
	id                                     int
	size, started                          float64
	samples, slow, fast, latency, inFlight float64 // sums over the successes
}

// trial is a decrease whose effect the next round measures.
type trial struct {
	limit    float64 // before the decrease; 0 if there is no trial
	expected float64 // a mean latency below this confirms a queue
}

func (m *latencyMonitor) slow(took time.Duration) bool {
	return m.baseline > 0 && float64(took) > m.baseline*latencyTolerance+float64(latencySlack)
}

// stable reports whether a response with this latency permits growth.
func (m *latencyMonitor) stable(took time.Duration) bool {
	if r := m.round; m.baseline == 0 && took > longLatency && r.samples > 0 {
		return float64(took) <= latencyTolerance*r.latency/r.samples
	}
	return m.trial.limit == 0 && !m.slow(took)
}

// restart begins a new round and ends the trial.
func (m *latencyMonitor) restart() { m.round, m.trial = round{id: m.round.id + 1}, trial{} }

// start returns the round that a new request belongs to, or -1.
func (m *latencyMonitor) start(limit float64) int {
	r := &m.round
	if r.started == 0 {
		r.size = min(max(limit, minRound), maxRound)
	}
	if r.started >= r.size {
		return -1
	}
	r.started++
	return r.id
}

// done records the end of a request, and reports whether its round is complete.
// A round does not wait for its slowest eighth.
func (m *latencyMonitor) done(req Request, took time.Duration, succeeded bool) bool {
	r := &m.round
	switch {
	case req.round != r.id:
		return false
	case !succeeded:
		r.started-- // another request takes its place
		return false
	}
	r.samples++
	r.latency += float64(took)
	r.inFlight += float64(req.inFlight)
	if m.slow(took) {
		r.slow++
	} else if float64(took) < m.baseline/2 {
		r.fast++
	}
	return r.samples >= r.size*7/8
}

// evaluate ends a round. It may return a new limit, which is not below floor.
func (m *latencyMonitor) evaluate(limit, floor float64) (verdict, float64) {
	r := m.round
	mean, load := r.latency/r.samples, min(r.inFlight/r.samples, limit)
	queueing, last := r.slow >= 0.85*r.samples, m.trial
	m.restart()
	if m.slowRounds++; !queueing {
		m.slowRounds = 0
	}
	if m.slowRounds == 1 || mean < m.lowestSlow {
		m.lowestSlow = mean
	}
	// A queue that other nodes have built would otherwise become the baseline.
	conclusive := queueing && (!m.shared || m.slowRounds >= sharedRounds)
	switch {
	case conclusive && last.limit > 0 && mean > last.expected:
		m.rebase(mean)
		return restore, last.limit
	case conclusive && load <= floor:
		m.rebase(mean)
	case m.baseline == 0:
		m.baseline = max(mean, 1)
	case queueing:
		lowered := max(load*min(max(1.15*m.baseline/mean, 0.5), 0.75), min(floor, limit))
		// A queue shortens in proportion to the load. A third of that effect is enough.
		m.trial = trial{limit: max(limit, last.limit), expected: mean * (1 - (1-lowered/load)/3)}
		return decrease, lowered
	case mean < m.baseline || (load <= floor && !m.shared) || r.fast >= r.samples/8: // fast responses rule out a queue
		m.baseline += (mean - m.baseline) / 4
	}
	return keep, 0
}

// rebase accepts a higher latency as normal. Among several nodes it adds almost no
// tolerance, or each would in turn accept the queue that the others tolerate.
func (m *latencyMonitor) rebase(mean float64) {
	if m.shared {
		mean = max((1.01*m.lowestSlow-float64(latencySlack))/latencyTolerance, m.baseline)
	}
	m.baseline, m.slowRounds = mean, 0
}
