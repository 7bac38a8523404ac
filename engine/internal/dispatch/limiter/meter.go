package limiter

import (
	"math"
	"time"
)

const (
	// rateMemory is the time over which request rates are averaged. Most quotas are per second.
	rateMemory = time.Second

	// steadyInterval is the shortest mean interval of a steady stream. Faster events are
	// a burst, which could overwhelm a receiver before its first response.
	steadyInterval = 2 * time.Millisecond
	// steadyJitter is the number of events that a steady stream may deliver at once,
	// because publishers and commits group events.
	steadyJitter = 64
	// steadyAfter is how long a stream must last to be steady, so that the first events of a burst are not.
	steadyAfter = 200 * time.Millisecond
	// streamGap is the time without events after which a stream has ended, so that a burst
	// after a pause does not count as steady.
	streamGap = 2 * time.Second

	// minGoodputSeconds avoids a division by zero at the first success.
	minGoodputSeconds = 1e-3
)

// decay returns the weight that an exponential average keeps for a value of the given age.
func decay(elapsed, memory time.Duration) float64 {
	return math.Exp(-max(elapsed, 0).Seconds() / memory.Seconds())
}

// rateMeter is a moving average of events per second.
type rateMeter struct {
	rate  float64
	at    time.Time
	since time.Time // the first event after a gap
}

// add counts n events and returns the rate.
func (m *rateMeter) add(now time.Time, n float64) float64 {
	if now.Sub(m.at) > streamGap {
		m.since = now
	}
	m.rate = max(m.rate*decay(now.Sub(m.at), rateMemory)+n/rateMemory.Seconds(), 0)
	m.at = now
	return m.rate
}

// settled reports whether the meter has run for long enough to know a rate.
func (m *rateMeter) settled() bool { return m.at.Sub(m.since) >= rateMemory }

// arrivalMeter tells a steady stream of events from a burst. It is a leaky bucket that
// every event fills. A stream is steady once it has not overflowed for a while.
type arrivalMeter struct {
	empty time.Time // when the bucket will have drained
	since time.Time // the stream's start, or its last overflow
}

// add counts an event, and reports whether it is part of a steady stream.
func (m *arrivalMeter) add(now time.Time) bool {
	const size = steadyJitter * steadyInterval
	level := max(m.empty.Sub(now), 0) + steadyInterval
	if level > size || now.Sub(m.empty) > streamGap {
		m.since = now
	}
	m.empty = now.Add(min(level, size))
	return now.Sub(m.since) >= steadyAfter
}

// goodputMeter is a moving average of successes per second.
type goodputMeter struct {
	successes, seconds float64
	at                 time.Time
}

// add counts a success, and returns the rate over about the given memory.
func (m *goodputMeter) add(now time.Time, memory time.Duration) float64 {
	if !m.at.IsZero() {
		kept := decay(now.Sub(m.at), memory)
		m.successes *= kept
		m.seconds = m.seconds*kept + (1-kept)*memory.Seconds()
	}
	m.successes++
	m.at = now
	return m.successes / max(m.seconds, minGoodputSeconds)
}
