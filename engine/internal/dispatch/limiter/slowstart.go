package limiter

import (
	"math"
	"time"
)

const (
	// startGain is the limit as a multiple of the requests that the receiver serves at once.
	startGain = 2
	// alike is the factor within which two latencies count as the same.
	alike = 1.5
	// fastLimit is the lowest limit of a receiver that responds within latencySlack, where jitter
	// hides the effect of concurrency. It fits the smallest common listen backlog.
	fastLimit = 5
	// reorderedShare is the share of overtaken requests that rules out a single worker. A lost
	// packet or a late goroutine causes fewer.
	reorderedShare = 0.2
	// queueShare is the share of a request's spare time before the timeout that a queue may take.
	// The rest allows for requests that are slower than those measured.
	queueShare = 1.0 / 3

	// A step lasts for minStepSeconds or maxRound responses, because a fast receiver's samples cost little.
	minStepSeconds = 0.02
	// singleSampleShare is the share of the timeout up to which one solo request is enough to go on.
	singleSampleShare = 0.1
	// maxPatience bounds the time until the solo latency of a receiver that queues is measured again.
	maxPatience = 32
)

// slowStart makes a receiver earn the initial window, for endpoints that cannot afford to find
// a limit through failures. It measures the latency of a request that is sent alone. By Little's
// law, that latency times the throughput is the number of requests that the receiver serves
// at once, and the limit is a small multiple of that number. It therefore grows only with the
// throughput. The zero value has ended, and limits nothing.
type slowStart struct {
	size    float64 // requests in flight; a fraction is a request that starts late, see blocked
	timeout float64 // in seconds
	solo    step    // the requests that were sent alone; empty while they are being measured
	step    step

	newest   time.Time // the latest start of a request that has a response
	spacing  float64   // seconds between the responses of the last step
	overlap  bool      // the fraction of size may start
	queued   int       // steps that have shown a queue since solo was measured
	patience int       // such steps before a restart, for each request served at once; 0 at first

	// multiplexes is set once two requests that were in flight together have both had a response.
	// Until then, stalled requests may be waiting at a receiver that stays with one connection.
	multiplexes  bool
	lastResponse time.Time
}

// step is a sample of consecutive responses. Its times are in seconds.
type step struct {
	responses        float64
	overtaken        float64 // responses that followed that of a clearly later request
	latency          float64 // summed over the responses
	fastest, slowest float64
	elapsed          float64 // time with a request in flight
	failing          float64 // time that the receiver spent on error responses
}

func (s *step) add(latency float64) {
	if s.responses == 0 {
		s.fastest = latency
	}
	s.responses++
	s.latency += latency
	s.fastest = min(s.fastest, latency)
	s.slowest = max(s.slowest, latency)
}

func (s *step) mean() float64 { return s.latency / max(s.responses, 1) }

func (s *step) reordered() bool { return s.overtaken >= reorderedShare*s.responses }

func newSlowStart(c Config) slowStart {
	if !c.SlowStart {
		return slowStart{}
	}
	return slowStart{size: 1, timeout: c.Timeout.Seconds()}
}

func (s *slowStart) running() bool { return s.size > 0 }

func (s *slowStart) measuringSolo() bool { return s.solo.responses == 0 }

// foundQueue reports whether the throughput has stopped growing too often for chance.
func (s *slowStart) foundQueue() bool { return s.queued >= slowRun }

// limit returns how many requests may be in flight, including the stalled ones.
func (s *slowStart) limit(stalled int) int {
	limit := int(s.size)
	if s.overlap {
		limit++
	}
	if s.multiplexes {
		return limit + stalled
	}
	return max(limit, stalled+1)
}

// blocked allows one more request during the last part of the wait for a response, which began
// at since. This tests a receiver that would time out on a whole additional request. It returns
// when that part begins, or the zero time.
func (s *slowStart) blocked(now, since time.Time) time.Time {
	wait := (math.Ceil(s.size) - s.size) * s.spacing
	if wait < latencySlack {
		return time.Time{} // not worth a timer
	}
	if start := since.Add(time.Duration(wait * float64(time.Second))); now.Before(start) {
		return start
	}
	s.overlap = true
	return time.Time{}
}

// responded registers a response, which came gap after the previous one.
func (s *slowStart) responded(r Request, took, gap time.Duration, failed bool) {
	s.overlap = false
	s.multiplexes = s.multiplexes || r.started.Before(s.lastResponse)
	s.lastResponse = r.started.Add(took)
	if s.measuringSolo() && r.concurrency > 1 {
		return
	}
	latency := max(took.Seconds(), minLatency)
	s.step.elapsed += max(min(gap, took).Seconds(), minLatency)
	if failed {
		s.step.failing += min(latency, s.solo.mean())
		return
	}
	s.step.add(latency)
	if lead := s.newest.Sub(r.started); lead < 0 {
		s.newest = r.started
	} else if lead.Seconds() > latencySlack {
		s.step.overtaken++
	}
	if s.stepComplete() {
		s.endStep()
	}
}

// stepComplete requires whole round trips, because concurrent responses arrive in clusters.
// The first steps are short, so that a concurrent receiver loses little time.
func (s *slowStart) stepComplete() bool {
	responses := int(s.step.responses)
	switch {
	case responses%int(s.size) != 0:
		return false
	case responses < min(2*s.patience, minRound):
		return false
	case responses < minRoundSuccesses && !s.measuringSolo():
		return false
	case responses < minRoundSuccesses && s.step.slowest > s.timeout*singleSampleShare:
		return false
	}
	return s.step.elapsed >= minStepSeconds || responses >= maxRound
}

func (s *slowStart) endStep() {
	last := s.step
	s.step = step{}
	s.spacing = last.elapsed / last.responses
	if s.measuringSolo() {
		s.solo = last
		s.size = s.sizeFor(1, last)
		return
	}
	base := s.solo.mean()
	served := (last.responses*min(base, last.mean()) + last.failing) / last.elapsed
	size := s.sizeFor(served, last)
	if last.mean() > base*s.clearRise() && size < s.size*s.clearRise() {
		s.queued++
	}
	s.size = size
	switch {
	case last.mean() < base/latencyTolerance && !last.reordered():
		s.restart() // the receiver has become faster, which would hide a queue
	case size <= 1, float64(s.queued) > float64(s.patience)*served:
		s.restart() // the receiver may have become slower, which looks like a queue
	}
}

// clearRise returns the factor from which a latency or a limit has risen. It is smaller near the
// timeout, where a step adds little load.
func (s *slowStart) clearRise() float64 { return min(alike, math.Sqrt(s.safeGain())) }

// safeGain returns the gain at which requests do not time out, even if it only builds a queue.
func (s *slowStart) safeGain() float64 {
	return 1 + (s.timeout/s.solo.slowest-1)*queueShare
}

// sizeFor returns the limit for a receiver that served this many requests at once during a step.
func (s *slowStart) sizeFor(served float64, last step) float64 {
	gain := float64(startGain)
	precise := last.slowest <= alike*min(last.fastest, s.solo.fastest)
	if precise || last.reordered() {
		gain = maxGain
	}
	size := served * gain
	if s.solo.mean() < latencySlack {
		size = max(size, fastLimit)
	}
	return max(min(size, served*s.safeGain()), 1)
}

// unanswered registers a timeout or a network error. If later requests have overtaken it at a
// receiver that serves several connections, its event is a likelier cause than the load.
func (s *slowStart) unanswered(stalled bool) {
	if !stalled || !s.multiplexes {
		s.restart()
	}
}

// restart measures the solo latency again, from more requests than before.
func (s *slowStart) restart() {
	*s = slowStart{size: 1, timeout: s.timeout, multiplexes: s.multiplexes, patience: min(max(2*s.patience, 1), maxPatience)}
}
