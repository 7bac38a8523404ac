package traffic

import (
	"context"
	"math"
	"slices"
	"sync"
	"time"
)

// forever stands for an unbounded duration.
const forever = time.Duration(math.MaxInt64)

// event is one published event. Its times count from the start of its stream.
type event struct {
	stream    *stream
	id        int
	tenant    string
	serial    int // among its tenant's events that are not addressed
	published time.Duration
	accepted  time.Duration // written by its publisher; 0 until the response
	arrived   time.Duration // forever until a receiver calls arrive
}

// ledger maps the ids in payloads to events.
type ledger struct {
	mu     sync.Mutex
	first  int // the id of events[0]
	events []*event
	counts map[string]int // by tenant
}

func (l *ledger) add(s *stream, tenant string) *event {
	l.mu.Lock()
	if l.counts == nil {
		l.counts = map[string]int{}
	}
	e := &event{stream: s, id: l.first + len(l.events), tenant: tenant, serial: l.counts[tenant], published: time.Since(s.start), arrived: forever}
	l.events = append(l.events, e)
	if s.addressee == "" {
		l.counts[tenant]++
	}
	l.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.events = append(s.events, e)
	s.pending++
	return e
}

// find returns nil for an unknown id.
func (l *ledger) find(id int) *event {
	l.mu.Lock()
	defer l.mu.Unlock()
	if id < l.first || id >= l.first+len(l.events) {
		return nil
	}
	return l.events[id-l.first]
}

// count returns the serial number of a tenant's next event.
func (l *ledger) count(tenant string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.counts[tenant]
}

// keepLatest forgets all but the latest n events.
func (l *ledger) keepLatest(n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	old := max(0, len(l.events)-n)
	l.events = slices.Delete(l.events, 0, old)
	l.first += old
}

// arrive records the event's first arrival and reports whether this is it.
func (e *event) arrive() (first bool) {
	s := e.stream
	s.mu.Lock()
	defer s.mu.Unlock()
	if e.arrived != forever {
		return false
	}
	e.arrived = time.Since(s.start)
	s.pending--
	if s.places != nil {
		<-s.places
	}
	return true
}

func (e *event) payload() []byte {
	payloads := e.stream.workload.Payloads
	return payloads[e.id%len(payloads)]
}

// stream is a group of events that are published and measured together.
type stream struct {
	load
	start  time.Time
	places chan struct{} // has an element for each event in the window; nil without a window

	mu      sync.Mutex
	events  []*event
	pending int
}

func (s *stream) missing() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.pending
}

// drain waits until all events have arrived or the timeout has passed.
func (s *stream) drain(ctx context.Context, timeout time.Duration) {
	poll(ctx, timeout, func() bool { return s.missing() == 0 })
}

// latencies returns the milliseconds from publish to arrival of the events
// published in [from, to). An event that has not arrived counts as infinite.
func (s *stream) latencies(from, to time.Duration) (ms []float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.events {
		if e.published >= from && e.published < to {
			ms = append(ms, millis(e.arrived)-millis(e.published))
		}
	}
	return ms
}

func (s *stream) percentile(p float64) float64 { return percentile(s.latencies(0, forever), p) }

// latency summarizes a span of each event, in milliseconds.
func (s *stream) latency(span func(*event) float64) Latency {
	s.mu.Lock()
	defer s.mu.Unlock()
	ms := make([]float64, len(s.events))
	for i, e := range s.events {
		ms[i] = span(e)
	}
	return Latency{P50: percentile(ms, 50), P99: percentile(ms, 99)}
}

// rates returns the events per second that were published and that arrived
// while the stream was being published.
func (s *stream) rates() (accepted, delivered float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.events {
		if e.arrived <= s.duration {
			delivered++
		}
	}
	return float64(len(s.events)) / s.duration.Seconds(), delivered / s.duration.Seconds()
}

// arrivals returns the number of events that arrived in [from, to).
func (s *stream) arrivals(from, to time.Duration) (count int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.events {
		if e.arrived >= from && e.arrived < to {
			count++
		}
	}
	return count
}

// completionSeconds returns the time of the last arrival.
func (s *stream) completionSeconds() (last float64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, e := range s.events {
		last = max(last, millis(e.arrived)/1000)
	}
	return last
}

// rampUpMillis returns the start of the first second in which every 100 ms
// window has a median latency of at most limit milliseconds.
func (s *stream) rampUpMillis(limit float64) float64 {
	const window = 100 * time.Millisecond
	var since time.Duration
	for end := window; end <= s.duration; end += window {
		if percentile(s.latencies(end-window, end), 50) > limit {
			since = end
		} else if end-since >= time.Second {
			return millis(since)
		}
	}
	return math.Inf(1)
}

// percentile uses the nearest-rank method. It returns NaN for no values.
func percentile(values []float64, p float64) float64 {
	if len(values) == 0 {
		return math.NaN()
	}
	return slices.Sorted(slices.Values(values))[int(math.Ceil(p*float64(len(values))/100))-1]
}

func millis(d time.Duration) float64 {
	if d == forever {
		return math.Inf(1)
	}
	return float64(d) / float64(time.Millisecond)
}
