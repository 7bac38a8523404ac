package schedule

import (
	"math/rand/v2"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/profile"
)

// simulator runs the real limiter, breaker and retry decision against a receiver
// model. It replaces the lanes' goroutines and the store with a discrete event
// queue, which makes it fast enough for thousands of receivers.
type simulator struct {
	workload
	fixedLimit int // replaces the limiter if positive
	receiver   *receiverState
	policy     *Policy
	jitter     jitter
	senders    []*simNode
	first      []*simDelivery // due first attempts, shared by the nodes like the store
	retries    []*simDelivery
	agenda     agenda
	origin     time.Time
	now        time.Duration
	clock      time.Time // origin plus now
	simResult
}

type seededJitter struct{ random *rand.Rand }

func (j seededJitter) Random() float64 { return j.random.Float64() }

// warmUp is the number of successes after which a limiter should know its receiver.
const warmUp = 500

type simResult struct {
	published, delivered  int
	requests, afterWarmUp loadFailures
	late                  int // events whose first attempt waited for over 2 s
	responseTime          time.Duration
	lastDelivery          time.Duration
	peak                  int // requests in flight on one node
}

// loadFailures counts requests, and the failures among them that load caused.
type loadFailures struct{ total, failed int }

func (l *loadFailures) add(failed bool) {
	l.total++
	if failed {
		l.failed++
	}
}

func (l loadFailures) share() float64 { return float64(l.failed) / float64(max(l.total, 1)) }

type simDelivery struct {
	storage.Delivery
	published time.Duration
	node      *simNode // that accepted the event
	arrival
}

type simNode struct {
	control
	running    int
	sinceRetry int
	wakeAt     time.Duration

	connections int
	connectedAt time.Duration // when the last of them is open
}

type action struct {
	at  time.Duration
	run func()
}

// agenda is a binary heap of actions, earliest first. It avoids the allocations and
// indirect calls of container/heap.
type agenda []action

func (a *agenda) push(next action) {
	*a = append(*a, next)
	heap := *a
	i := len(heap) - 1
	for i > 0 && next.at < heap[(i-1)/2].at {
		heap[i] = heap[(i-1)/2]
		i = (i - 1) / 2
	}
	heap[i] = next
}

func (a *agenda) pop() action {
	heap := *a
	n := len(heap) - 1
	first := heap[0]
	i := 0
	for child := 1; child < n; child = 2*i + 1 {
		if child+1 < n && heap[child+1].at < heap[child].at {
			child++
		}
		if heap[child].at >= heap[n].at {
			break
		}
		heap[i] = heap[child]
		i = child
	}
	heap[i] = heap[n]
	*a = heap[:n]
	return first
}

// simulate runs a workload with the adaptive limiter, or on one node with a fixed limit.
func (w workload) simulate(fixedLimit int) simResult {
	if fixedLimit > 0 {
		w.nodes = 1
	}
	s := &simulator{workload: w, fixedLimit: fixedLimit, receiver: w.start(w.seed), origin: time.Now()}
	s.clock = s.origin
	s.policy = NewPolicy(&surehook.Endpoint{}, profile.Standard, Defaults{})
	s.jitter = seededJitter{rand.New(rand.NewPCG(w.seed, 3))}
	for i := range w.nodes {
		n := &simNode{}
		n.limiter.Configure(s.policy.limiterConfig(maxAdaptiveConcurrency, w.nodes, i > 0))
		s.senders = append(s.senders, n)
	}
	s.publishFrom(rand.New(rand.NewPCG(w.seed, 4)))
	for len(s.agenda) > 0 && s.agenda[0].at < w.duration {
		next := s.agenda.pop()
		s.now = next.at
		s.clock = s.origin.Add(s.now)
		next.run()
	}
	for _, d := range s.first {
		s.noteWait(d)
	}
	return s.simResult
}

func (s *simulator) after(delay time.Duration, run func()) {
	s.agenda.push(action{at: s.now + delay, run: run})
}

// publishFrom publishes the next event or burst, and schedules the one after it.
func (s *simulator) publishFrom(random *rand.Rand) {
	count, pause := 1, seconds(random.ExpFloat64()/s.rate)
	if s.period > 0 {
		count = int(s.rate * s.period.Seconds())
		pause = s.period
	}
	for range count {
		node := random.IntN(len(s.senders))
		if s.senders[node].standingBy(s.clock) {
			node = 0 // the home node
		}
		d := &simDelivery{Delivery: storage.Delivery{FirstAttempt: 1}, published: s.now}
		s.published++
		d.node = s.senders[node]
		d.arrival = d.node.arrive(s.clock)
		s.first = append(s.first, d)
		s.fillFrom(node)
	}
	if s.events == 0 || s.published < s.events {
		s.after(pause, func() { s.publishFrom(random) })
	}
}

func (s *simulator) fillFrom(node int) {
	for i := range s.senders {
		s.fill(s.senders[(node+i)%len(s.senders)])
	}
}

// fill starts what a lane would start.
func (s *simulator) fill(n *simNode) {
	for len(s.first)+len(s.retries) > 0 && s.unpaused(n) {
		if n.running >= s.limit(n) && s.fixedLimit == 0 {
			s.waitUntil(n, n.limiter.Blocked(s.clock))
		}
		free := n.running < s.limit(n)
		first := len(s.first) > 0 && s.breakerAllows(n, false)
		retry := free && len(s.retries) > 0 && s.breakerAllows(n, true)
		last := len(s.first) - 1
		var d *simDelivery
		switch {
		case retry && (!first || n.sinceRetry >= retryShare-1):
			d, s.retries = s.retries[0], s.retries[1:]
			n.sinceRetry = -1
		case !first:
			return
		case free && !n.breaker.PrefersNewest():
			d, s.first = s.first[0], s.first[1:]
		case free || s.admitsBeyondLimit(n, s.first[last]):
			d, s.first = s.first[last], s.first[:last]
		default:
			return
		}
		n.sinceRetry++
		s.send(n, d)
	}
}

func (s *simulator) breakerAllows(n *simNode, retry bool) bool {
	ok, again := n.breaker.Allow(s.clock, retry)
	if !ok {
		s.waitUntil(n, again)
	}
	return ok
}

// waitUntil reports whether a time has come, and otherwise wakes the node then.
func (s *simulator) waitUntil(n *simNode, t time.Time) bool {
	if !t.After(s.clock) {
		return true
	}
	if at := t.Sub(s.origin); n.wakeAt <= s.now || at < n.wakeAt {
		n.wakeAt = at
		s.after(at-s.now, func() { s.fill(n) })
	}
	return false
}

func (s *simulator) noteWait(d *simDelivery) {
	if d.Attempt == 0 && s.now-d.published > 2*time.Second {
		s.late++
	}
}

func (s *simulator) send(n *simNode, d *simDelivery) {
	s.noteWait(d)
	class := storage.FirstAttempts
	if d.Attempt > 0 {
		class = storage.Retries
	}
	ticket := n.begin(s.clock, &d.Delivery, class, d.Attempt == 0 && d.onTime(s.clock))
	n.running++
	s.peak = max(s.peak, n.running)
	if s.handshake == 0 || n.running <= n.connections {
		s.exchange(n, d, ticket)
		return
	}
	n.connections++
	n.connectedAt = max(n.connectedAt, s.now) + s.handshake
	s.after(n.connectedAt-s.now, func() { s.exchange(n, d, ticket) })
}

// exchange sends a request that has a connection.
func (s *simulator) exchange(n *simNode, d *simDelivery, ticket ticket) {
	res := s.receiver.handle(s.now)
	s.requests.add(res.byLoad)
	if s.delivered >= warmUp {
		s.afterWarmUp.add(res.byLoad)
	}
	s.after(res.took, func() {
		n.running--
		o := storage.Outcome{Delivery: d.Delivery, Attempt: &surehook.Attempt{Number: d.Attempt + 1, HTTPStatus: res.status, Code: codeOf(res.status)}}
		s.finish(n, ticket, &o, res.retryAfter)
		s.record(d, &o, res)
		s.fill(n)
	})
}

// record does the store's part.
func (s *simulator) record(d *simDelivery, o *storage.Outcome, res response) {
	if o.Decision == surehook.DecisionComplete {
		s.delivered++
		s.lastDelivery = s.now
		s.responseTime += res.took
	}
	if o.Decision != surehook.DecisionRetry {
		return
	}
	d.Attempt++
	if o.Extra {
		d.FirstAttempt++
	}
	s.after(o.Wait, func() {
		s.retries = append(s.retries, d)
		s.fillFrom(s.requests.total % len(s.senders))
	})
}

func codeOf(status int) surehook.Code {
	switch {
	case status == 0:
		return surehook.Timeout
	case status == 429:
		return surehook.Status429
	case status >= 500:
		return surehook.Status5xx
	case status >= 400:
		return surehook.Status4xx
	}
	return surehook.OK
}

func (s *simulator) limit(n *simNode) int {
	if s.fixedLimit > 0 {
		return s.fixedLimit
	}
	return n.limiter.Limit()
}

func (s *simulator) unpaused(n *simNode) bool {
	if !s.waitUntil(n, n.pausedUntil) {
		return false
	}
	if s.fixedLimit > 0 {
		return true
	}
	return s.waitUntil(n, n.limiter.NotBefore()) && s.waitUntil(n, n.limiter.StandbyUntil())
}

// finish does the part of Lane.responded that the limiter depends on.
func (s *simulator) finish(n *simNode, t ticket, o *storage.Outcome, retryAfter time.Duration) {
	v := verdict{retryAfter: retryAfter, overloaded: n.servesOthers(s.clock, o.Attempt, retryAfter), jitter: s.jitter}
	*o = s.policy.outcome(o.Delivery, o.Attempt, v)
	f := s.policy.feedback(o.Attempt, retryAfter)
	if s.fixedLimit > 0 {
		// This hides failures from the limiter, whose analysis of them is costly and unused here.
		n.badEvents = badEvents{}
		n.badEvents.suspect(s.clock, f.status)
	}
	n.end(s.clock, t, f)
	if until := s.clock.Add(f.pause); until.After(n.pausedUntil) {
		n.pausedUntil = until
	}
}

// admitsBeyondLimit does the part of gate.admitsNewest.
func (s *simulator) admitsBeyondLimit(n *simNode, d *simDelivery) bool {
	return s.fixedLimit == 0 && d.node == n && d.onTime(s.clock) && n.limiter.AdmitsSteady()
}
