package schedule

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/breaker"
	"github.com/surehook/surehook/internal/core/endpoint/retry"
	"github.com/surehook/surehook/profile"
)

// These tests run a whole lane of the purple-wolf profile against simulated receivers that
// have an outage, or that refuse some events.

var outageSeeds = flag.Uint64("outages", 150, "how many receivers each test of outages draws")

// lag bounds the time that the simulated node and store add to a retry delay.
const lag = 100 * ms

// subscriber is a world with a simulated receiver, and a log of its requests.
type subscriber struct {
	*world
	model     receiverModel
	badStatus int
	bad       map[int64]bool // events that get badStatus
	requests  []loggedRequest
	published map[int64]time.Duration
	peakRows  int // in the lane's memory during the outage, once the breaker is open
}

type loggedRequest struct {
	response
	event   int64
	attempt int
	at      time.Duration
	serial  bool // the breaker restricted all requests
}

func newSubscriber(t *testing.T, seed uint64) *subscriber {
	s := &subscriber{world: newWorld(t, seed), bad: map[int64]bool{}, published: map[int64]time.Duration{}}
	s.maxDelay = lag / 10
	s.change(func(e *surehook.Endpoint) {
		e.Profile = profile.PurpleWolf.Name
		e.Limits.Timeout = modelTimeout
	})
	return s
}

func (s *subscriber) serve(m receiverModel) {
	s.model = m
	receiver := m.start(s.dice.Uint64())
	s.receive = func(t *Turn) (int, time.Duration) {
		res := response{status: s.badStatus, took: m.rtt}
		if !s.bad[t.EventKey] {
			res = receiver.handle(s.clock)
		}
		b := &s.lane.gate.breaker
		serial := b.Restricts(true) && b.Restricts(false) && t.ticket.probe.Probe
		s.requests = append(s.requests, loggedRequest{response: res, event: t.EventKey, attempt: t.Attempt + 1, at: s.clock, serial: serial})
		if serial {
			s.peakRows = max(s.peakRows, s.lane.queue.rows())
		}
		return res.status, res.took
	}
}

// add publishes events at a pace, or all at once.
func (s *subscriber) add(events int, pause time.Duration, bad bool) {
	for range events {
		event := int64(len(s.published) + 1) // the world numbers events as they are committed
		s.published[event] = s.clock
		s.bad[event] = bad
		s.publish(100)
		s.run(pause)
	}
	s.run(lag)
}

func (s *subscriber) deadLetters() (n int) {
	for _, decision := range s.ended {
		if decision == surehook.DecisionFail {
			n++
		}
	}
	return n
}

// shortestSchedule returns the sum of the retry delays with the lowest jitter.
func (s *subscriber) shortestSchedule() time.Duration {
	policy := s.lane.policy
	return time.Duration(float64(policy.serialSchedule) * (1 + policy.retry.JitterLow))
}

// delayProblem checks the time between two attempts of an event.
func (s *subscriber) delayProblem(previous, next loggedRequest) string {
	shortest, _ := retry.Next(s.lane.policy.retry, previous.attempt, 0, 0)
	longest, _ := retry.Next(s.lane.policy.retry, previous.attempt, 0, 1)
	if got := next.at - previous.at - previous.took; got < shortest || got > longest+lag {
		return fmt.Sprintf("delay %d of event %d is %s, want %s to %s", previous.attempt, next.event, got, shortest, longest)
	}
	return ""
}

// drawOutage draws a receiver that has no errors except for one outage.
func drawOutage(d dice) receiverModel {
	m := receiverModel{kind: oneOf(d, queueing, queueing, unlimited), workers: oneOf(d, 1, 1, 4),
		median: seconds(d.logBetween(0.002, 3)), sigma: d.between(0.02, 0.3), rtt: ms}
	m.changeAt = oneOf(d, 0, seconds(d.between(1, 30)))
	m.outage = seconds(d.logBetween(2, 1200))
	m.outageResponse = response{status: oneOf(d, connectionRefused, connectionRefused, 408, 429, 500, 502, 503), took: ms}
	if d.chance(0.15) {
		m.outageResponse = response{took: modelTimeout}
	}
	return m
}

func TestAnOutageCostsAtMostOneDeadLetterForEachSchedule(t *testing.T) {
	singleThreaded(t)
	for seed := range *outageSeeds {
		s := newSubscriber(t, seed)
		d := s.dice
		s.change(func(e *surehook.Endpoint) { e.Limits.Attempts = oneOf(d, 0, 0, 0, 4, 6, 10) })
		s.serve(drawOutage(d))
		end := s.model.changeAt + s.model.outage
		s.add(oneOf(d, 0, 100), 0, false)
		s.run(s.model.changeAt)
		s.add(oneOf(d, 1, 2, 5, 12, 100, 400), 0, false)
		if d.chance(0.6) {
			pause := max(seconds(d.logBetween(0.05, 90)), end/300)
			s.add(int(end/pause), pause, false)
		}
		s.run(end - min(s.clock, end))
		duringOutage := s.deadLetters()
		s.run(3 * time.Hour)

		limit := int(s.model.outage / s.shortestSchedule())
		switch {
		case len(s.rows) > 0:
			t.Errorf("seed %d: %d deliveries are still pending: %+v", seed, len(s.rows), s.model)
		case s.deadLetters() > limit:
			t.Errorf("seed %d: %d dead letters, %d of them during the outage, want at most %d: %+v", seed, s.deadLetters(), duringOutage, limit, s.model)
		case s.peakRows > 0:
			t.Errorf("seed %d: %d deliveries waited in memory for a probe, want none", seed, s.peakRows)
		}
	}
}

func TestAShortScheduleLosesNoMoreInAnOutage(t *testing.T) {
	for _, c := range []struct {
		events      int
		outage      time.Duration
		deadLetters int
	}{
		{4, 25 * time.Second, 2},
		{9, 25 * time.Second, 2},
		{100, 200 * time.Second, 0}, // untried events are waiting throughout
	} {
		s := newSubscriber(t, 1)
		s.change(func(e *surehook.Endpoint) { e.Limits.Waits = []time.Duration{10 * time.Second} })
		s.serve(receiverModel{kind: unlimited, median: ms, rtt: ms, outage: c.outage})
		s.add(c.events, 0, false)
		s.run(time.Hour)
		if len(s.rows) > 0 || s.deadLetters() > c.deadLetters {
			t.Errorf("%d deliveries are pending and %d are dead letters, want none pending and at most %+v", len(s.rows), s.deadLetters(), c)
		}
	}
}

// Short delays make the retries more frequent than the breaker's early probes.
func TestAnOutageCostsNoDeadLetterWhileUntriedEventsWait(t *testing.T) {
	singleThreaded(t)
	const schedules = 40 // each one tries an event
	for seed := range *outageSeeds {
		s := newSubscriber(t, seed)
		d := s.dice
		delay := seconds(d.logBetween(0.02, 10))
		retries := oneOf(d, 2, 3, 7) // a single one can fail before the outage is detected
		delays := slices.Repeat([]time.Duration{delay}, retries)
		s.change(func(e *surehook.Endpoint) { e.Limits.Waits = delays })
		m := receiverModel{kind: unlimited, median: ms, rtt: ms, outage: schedules * s.shortestSchedule()}
		m.outageResponse = response{status: oneOf(d, connectionRefused, 429, 500, 503), took: ms}
		s.serve(m)
		s.add(400, 0, false)
		s.add(oneOf(d, 0, schedules), delay, false)
		s.run(time.Hour)
		if len(s.rows) > 0 || s.deadLetters() > 0 {
			t.Errorf("seed %d: %d pending and %d dead letters with the delays %v, want none: %+v", seed, len(s.rows), s.deadLetters(), delays, m.outageResponse)
		}
	}
}

// This is a busy relay's outage, in which new events keep arriving.
func TestDuringAnOutageOneEventAtATimeIsRetriedOnItsDelays(t *testing.T) {
	singleThreaded(t)
	for seed := range *outageSeeds / 5 {
		s := newSubscriber(t, seed)
		m := drawOutage(s.dice)
		m.changeAt = 0
		m.outage = 5 * time.Minute
		s.serve(m)
		s.add(100, 0, false)
		s.add(300, time.Second, false)
		if reason := s.lane.Stats(s.now()).Waiting; reason != WaitBreaker {
			t.Errorf("seed %d: the backlog waits for %q, want %q", seed, reason, WaitBreaker)
		}
		if problem := s.serialProblem(); problem != "" {
			t.Errorf("seed %d: %s: %+v", seed, problem, m)
		}
		s.run(3 * time.Hour)
		if len(s.rows) > 0 || s.deadLetters() > 0 {
			t.Errorf("seed %d: %d deliveries are pending and %d are dead letters, want none: %+v", seed, len(s.rows), s.deadLetters(), m)
		}
	}
}

// serialProblem checks the requests of an outage that began with a backlog.
func (s *subscriber) serialProblem() string {
	earlyProbes := 2
	if s.model.outageResponse.status == 500 {
		earlyProbes = breaker.Threshold + 1
	}
	previous := map[int64]loggedRequest{}
	var canaries []int64
	for _, r := range s.requests {
		if r.serial && r.attempt > 1 {
			canaries = slices.Compact(append(canaries, r.event))
			if slices.Index(canaries, r.event) != len(canaries)-1 {
				return fmt.Sprintf("the retries of events %v overlap", canaries)
			}
			if problem := s.delayProblem(previous[r.event], r); problem != "" && r.took < modelTimeout {
				return problem
			}
		}
		previous[r.event] = r
	}
	if limit := breaker.Threshold + earlyProbes + int(s.clock/s.shortestSchedule()); len(previous) > limit {
		return fmt.Sprintf("%d events used attempts, want at most %d", len(previous), limit)
	}
	return ""
}

func TestAReceiverThatReturnsWithOneWorkerGetsTheWholeBacklog(t *testing.T) {
	singleThreaded(t)
	for seed := range *outageSeeds / 5 {
		s := newSubscriber(t, seed)
		s.change(func(e *surehook.Endpoint) { e.Limits.Concurrency = oneOf(s.dice, 0, 0, 8, 64) })
		s.serve(receiverModel{kind: unlimited, median: 100 * ms, sigma: 0.1, rtt: ms})
		s.add(300, 0, false)
		s.run(5 * time.Second)

		m := drawOutage(s.dice)
		m.kind = queueing
		m.workers = 1
		m.changeAt = 0
		m.outage = s.clock + seconds(s.dice.between(35, 50))
		s.serve(m)
		s.add(400, 0, false)
		s.run(3 * time.Hour)
		overloaded := slices.ContainsFunc(s.requests, func(r loggedRequest) bool { return r.byLoad })
		if overloaded || len(s.rows) > 0 || s.deadLetters() > 0 {
			t.Errorf("seed %d: overloaded %t, %d pending, %d dead letters, want none: %+v", seed, overloaded, len(s.rows), s.deadLetters(), m)
		}
	}
}

func TestKillsDuringAnOutageCostNoMoreDeadLetters(t *testing.T) {
	singleThreaded(t)
	for seed := range *outageSeeds / 5 {
		s := newSubscriber(t, seed)
		m := drawOutage(s.dice)
		m.changeAt = 0
		m.outage = 5 * time.Minute
		s.serve(m)
		s.add(oneOf(s.dice, 6, 12, 100), 0, false)
		kills := oneOf(s.dice, 3, 8)
		for range kills {
			s.run(seconds(s.dice.between(1, m.outage.Seconds()/float64(kills))))
			s.kill()
		}
		s.run(3 * time.Hour)
		if limit := int(m.outage / s.shortestSchedule()); len(s.rows) > 0 || s.deadLetters() > limit {
			t.Errorf("seed %d: %d pending and %d dead letters, want 0 and at most %d: %+v", seed, len(s.rows), s.deadLetters(), limit, m)
		}
	}
}

// A receiver that drains, or that degrades first, has successes between the outage's first failures.
func TestEventsThatFailedBeforeTheLastSuccessSurviveAnOutage(t *testing.T) {
	singleThreaded(t)
	for seed := range *outageSeeds / 5 {
		s := newSubscriber(t, seed)
		status := oneOf(s.dice, 500, 502, 503)
		m := receiverModel{kind: unlimited, median: seconds(s.dice.logBetween(0.01, 2)), sigma: 0.1, rtt: ms,
			errorRate: oneOf(s.dice, 0, 0.5), errorStatus: status, fastErrors: true}
		m.changeAt = 10 * time.Second
		m.outage = 2 * time.Minute
		m.outageResponse = response{status: status, took: ms}
		s.serve(m)
		s.add(oneOf(s.dice, 100, 110), 100*ms, false)
		s.run(m.changeAt + m.outage - s.clock)
		if limit := int(m.outage / s.shortestSchedule()); s.deadLetters() > limit {
			t.Errorf("seed %d: %d dead letters, want at most %d: %+v", seed, s.deadLetters(), limit, m)
		}
	}
}

// longestWait returns the longest time from publishing a good event to its first attempt.
func (s *subscriber) longestWait() (longest time.Duration) {
	for _, r := range s.requests {
		if r.attempt == 1 && !s.bad[r.event] {
			longest = max(longest, r.at-s.published[r.event])
		}
	}
	return longest
}

func TestEventsRefusedAmongSuccessesKeepTheirSchedule(t *testing.T) {
	singleThreaded(t)
	for seed := range *outageSeeds / 5 {
		s := newSubscriber(t, seed)
		d := s.dice
		s.badStatus = oneOf(d, 500, 502, 503, 429)
		s.serve(receiverModel{kind: unlimited, median: 5 * ms, sigma: 0.1, rtt: ms})
		s.add(1, 0, false)
		share := d.between(0.01, 0.3)
		pause := seconds(d.logBetween(0.01, 1))
		for range 200 {
			s.add(1, pause, d.chance(share))
		}
		s.add(80, time.Second, false)

		previous := map[int64]loggedRequest{}
		for _, r := range s.requests {
			if problem := s.delayProblem(previous[r.event], r); problem != "" && r.attempt > 1 {
				t.Fatalf("seed %d, status %d: %s", seed, s.badStatus, problem)
			}
			previous[r.event] = r
		}
		for event, r := range previous {
			if s.bad[event] && r.attempt != profile.PurpleWolf.Retry.Attempts {
				t.Fatalf("seed %d: event %d had %d attempts, want all of them", seed, event, r.attempt)
			}
		}
		if len(s.rows) > 0 || s.longestWait() > time.Second {
			t.Errorf("seed %d: %d deliveries are pending, and a good event waited %s, want none and at most 1s", seed, len(s.rows), s.longestWait())
		}
	}
}

func TestGoodEventsAfterARunOfBadOnesWaitForAtMostOneSchedule(t *testing.T) {
	singleThreaded(t)
	for seed := range *outageSeeds / 2 {
		s := newSubscriber(t, seed)
		d := s.dice
		s.badStatus = oneOf(d, 500, 502, 503, 429, connectionRefused)
		s.serve(receiverModel{kind: unlimited, median: 5 * ms, sigma: 0.1, rtt: ms})
		s.add(oneOf(d, 0, 50), 0, false)
		pace := oneOf(d, 0, 0, 200*ms, time.Second)
		bad := oneOf(d, 10, 30, 200)
		s.add(bad, pace, true)
		s.run(oneOf(d, 0, 5*time.Second, 100*time.Second))
		s.add(100, oneOf(d, 0, 100*ms, time.Second), false)
		s.run(12 * time.Hour)

		schedule := s.lane.policy.serialSchedule
		limit := time.Duration(float64(schedule) * (1 + profile.PurpleWolf.Retry.JitterHigh))
		if got := s.longestWait(); got > limit {
			t.Errorf("seed %d: a good event waited %s behind %d bad ones with status %d, want at most %s", seed, got, bad, s.badStatus, limit)
		}
		if len(s.rows) > 0 || s.deadLetters() != bad {
			t.Errorf("seed %d: %d pending and %d dead letters, want 0 and %d", seed, len(s.rows), s.deadLetters(), bad)
		}
	}
}

func TestGoodEventsAreFoundAmongManyBadOnes(t *testing.T) {
	singleThreaded(t)
	for name, publish := range map[string]func(*subscriber){
		"three in four are bad": func(s *subscriber) {
			for range 400 {
				s.add(1, 400*ms, s.dice.chance(0.75))
			}
		},
		"a few bad ones are newer": func(s *subscriber) {
			s.change(func(e *surehook.Endpoint) { e.Limits.Paused = true })
			s.add(30, 0, true)
			s.add(10, 0, false)
			s.add(1+s.dice.IntN(8), 0, true)
			s.change(func(e *surehook.Endpoint) { e.Limits.Paused = false })
		},
	} {
		seeds := *outageSeeds / 10
		var late []uint64
		for seed := range seeds {
			s := newSubscriber(t, seed)
			s.badStatus = 500
			s.serve(receiverModel{kind: unlimited, median: 5 * ms, sigma: 0.1, rtt: ms})
			s.add(20, 0, false)
			publish(s)
			s.run(12 * time.Hour)
			if s.longestWait() > s.shortestSchedule() {
				late = append(late, seed)
			}
		}
		// By chance, every event that is tried can be a bad one.
		if limit := int(seeds / 30); len(late) > limit {
			t.Errorf("%s: a good event waited for over a schedule with the seeds %v, want at most %d such seeds", name, late, limit)
		}
	}
}

func TestAPermanentRefusalEndsADeliveryAtOnceAfterAnOutage(t *testing.T) {
	s := newSubscriber(t, 1)
	s.serve(receiverModel{kind: unlimited, outage: time.Hour, rtt: ms})
	s.add(50, 0, false)
	s.run(10 * time.Second)
	s.requests = nil
	s.serve(receiverModel{kind: unlimited, outage: time.Hour, outageResponse: response{status: 400, took: ms}})
	s.run(20 * time.Second)
	if len(s.requests) != 50 || s.deadLetters() != 50 {
		t.Errorf("%d requests and %d dead letters, want 50 of each", len(s.requests), s.deadLetters())
	}
}

func TestAnotherEventIsTriedWhenTheRetriedOneLeavesTheStore(t *testing.T) {
	s := newSubscriber(t, 1)
	s.serve(receiverModel{kind: unlimited, median: ms, outage: 20 * time.Second, rtt: ms})
	s.add(11, 0, false)
	s.run(10 * time.Second)
	canary := s.lane.gate.breaker.Canary()
	s.rows = slices.DeleteFunc(s.rows, func(r *storedRow) bool { return r.EventKey == canary })
	s.run(time.Minute)
	if len(s.rows) > 0 || len(s.ended) != 10 || s.deadLetters() > 0 {
		t.Errorf("%d pending, %d ended and %d dead letters, want the 10 other events delivered", len(s.rows), len(s.ended), s.deadLetters())
	}
}
