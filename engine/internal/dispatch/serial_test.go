package dispatch

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
)

// workerPool is a receiver with a fixed number of workers behind a listen backlog. With one
// worker it behaves like Python's HTTPServer. It also serves requests that have timed out.
type workerPool struct {
	workers int
	service time.Duration
	sigma   float64       // of the logarithm of the service time
	warmUp  time.Duration // added to the first request
	timeout time.Duration // of the sender

	upFor, outage time.Duration // it refuses connections during the outage
}

const listenBacklog = 5

// poolResult is guarded by the lock of its traffic.
type poolResult struct {
	timeouts    int
	lastSuccess time.Time
}

// serveWith makes the pool the receiver of endpoint 1, which gets one attempt for each event.
func (s *traffic) serveWith(p workerPool, profileName string) *poolResult {
	s.change(1, func(e *surehook.Endpoint) {
		e.Profile = profileName
		e.Limits.Timeout = p.timeout
		e.Limits.Attempts = 1
	})
	random := rand.New(rand.NewPCG(2, uint64(p.service)))
	result := &poolResult{}
	var ends []time.Time // of the accepted requests, ascending
	accept := func() (end time.Time, accepted bool) {
		s.lock.Lock()
		defer s.lock.Unlock()
		start := time.Now()
		ends = slices.DeleteFunc(ends, start.After)
		if len(ends) > p.workers+listenBacklog {
			return end, false
		}
		if len(ends) >= p.workers {
			start = ends[len(ends)-p.workers]
		}
		end = start.Add(p.warmUp + time.Duration(float64(p.service)*math.Exp(p.sigma*random.NormFloat64())))
		p.warmUp = 0
		i, _ := slices.BinarySearchFunc(ends, end, time.Time.Compare)
		ends = slices.Insert(ends, i, end)
		return end, true
	}
	outageStart := time.Now().Add(p.upFor)
	s.w.use(func(context.Context, string, string) egress.Result {
		if since := time.Since(outageStart); since >= 0 && since < p.outage {
			return egress.Result{Code: surehook.Connect}
		}
		deadline := time.Now().Add(p.timeout)
		end, accepted := accept()
		for resend := time.Second; !accepted && resend < time.Until(deadline); resend *= 2 {
			<-time.After(resend) // TCP repeats a dropped SYN
			end, accepted = accept()
		}
		if !accepted || end.After(deadline) {
			end = deadline
		}
		<-time.After(time.Until(end))
		s.lock.Lock()
		defer s.lock.Unlock()
		if end.Equal(deadline) {
			result.timeouts++
			return egress.Result{Code: surehook.Timeout}
		}
		result.lastSuccess = end
		return egress.Result{Status: 200}
	})
	return result
}

func TestASerialReceiverGetsEveryEventOnTheFirstAttempt(t *testing.T) {
	const timeout = 5 * time.Second
	for i, p := range lastUnderRace(t,
		workerPool{service: ms, sigma: 0.5, timeout: timeout},
		workerPool{service: 50 * ms, timeout: timeout},
		workerPool{service: 50 * ms, warmUp: time.Second, timeout: timeout},
		workerPool{service: 100 * ms, warmUp: 200 * ms, timeout: timeout},
		workerPool{service: 100 * ms, sigma: 0.8, timeout: timeout},
		workerPool{service: 100 * ms, timeout: 30 * time.Second},
		workerPool{service: 60 * ms, timeout: 100 * ms},
		workerPool{service: time.Second, timeout: timeout},
		workerPool{service: time.Second, sigma: 0.3, timeout: timeout},
		workerPool{service: 2 * time.Second, timeout: timeout},
		workerPool{service: 3 * time.Second, timeout: timeout},
		workerPool{service: 3 * time.Second, sigma: 0.08, timeout: timeout},
		workerPool{service: 4800 * ms, timeout: timeout},
		workerPool{service: 20 * time.Second, timeout: 30 * time.Second},
		workerPool{service: 100 * ms, timeout: timeout},
	) {
		p.workers = 1
		name := []string{"pylota", "purple-wolf", "sentinel"}[i%3]
		for load, pause := range map[string]time.Duration{"burst": 0, "overload": p.service / 3, "slight overload": p.service * 9 / 10} {
			simulate(t, fmt.Sprint(name, " ", load, p), func(s *traffic) {
				result := s.serveWith(p, name)
				for _, idle := range []time.Duration{2 * time.Minute, 11 * time.Minute, 0} {
					s.send(1, 100, 1, pause, reply{})
					after(200 * p.service)
					want(s.t, "pending deliveries", s.left(), 0)
					after(idle)
				}
				s.lock.Lock()
				defer s.lock.Unlock()
				want(s.t, "timeouts", result.timeouts, 0)
			})
		}
	}
}

func TestRetriesAfterAnOutageDoNotOverloadASerialReceiver(t *testing.T) {
	for _, p := range lastUnderRace(t,
		workerPool{service: 5 * ms, outage: 3 * time.Second},
		workerPool{service: 50 * ms, upFor: time.Second, outage: 20 * time.Second},
		workerPool{service: 200 * ms, sigma: 0.8, upFor: 10 * time.Second, outage: 10 * time.Second},
		workerPool{service: time.Second, sigma: 0.3, outage: 10 * time.Second},
		workerPool{service: 3 * time.Second, upFor: time.Minute, outage: 10 * time.Second},
		workerPool{service: time.Second, upFor: 3 * time.Second, outage: 6 * time.Second},
	) {
		p.workers = 1
		p.timeout = 30 * time.Second
		for name, retries := range map[string]func(*surehook.Endpoint){"fixed": withMinuteSchedule, "serial": withSerialRetries} {
			simulate(t, fmt.Sprint(name, p), func(s *traffic) {
				s.serveWith(p, "")
				s.change(1, func(e *surehook.Endpoint) {
					retries(e)
					e.Limits.Attempts = 0
				})
				s.send(1, 300, 1, 0, reply{})
				s.drain(time.Hour)
				_, dead := s.spent()
				want(s.t, "dead letters", dead, 0)
			})
		}
	}
}

func TestABurstDoesNotOverloadASerialMCPSubscriber(t *testing.T) {
	simulate(t, "3 s each", func(s *traffic) {
		result := s.serveWith(workerPool{workers: 1, service: 3 * time.Second, timeout: 15 * time.Second}, mcpevents.ProfileSketch)
		s.send(1, 60, 1, 0, reply{})
		after(4 * time.Minute)
		want(s.t, "pending deliveries", s.left(), 0)
		s.lock.Lock()
		defer s.lock.Unlock()
		want(s.t, "timeouts", result.timeouts, 0)
	})
}

// An endpoint with its own initial concurrency has no slow start, so it serves as the reference.
func TestASlowStartCostsAConcurrentReceiverFewRoundTrips(t *testing.T) {
	const timeout = 15 * time.Second
	type pool struct {
		workerPool
		roundTrips int
	}
	for _, c := range lastUnderRace(t,
		pool{workerPool{workers: 1024, service: 100 * ms, sigma: 0.3, timeout: timeout}, 20},
		pool{workerPool{workers: 1024, service: 100 * ms, sigma: 0.8, timeout: timeout}, 30},
		pool{workerPool{workers: 1024, service: 9 * time.Second, timeout: timeout}, 35},
		pool{workerPool{workers: 2, service: 100 * ms, timeout: timeout}, 60},
		pool{workerPool{workers: 1024, service: 4 * time.Second, sigma: 0.3, timeout: timeout}, 60},
		pool{workerPool{workers: 1024, service: 100 * ms, timeout: timeout}, 4},
	) {
		took := map[int]time.Duration{}
		reference := min(c.workers, initialConcurrency)
		for _, initial := range []int{reference, 0} {
			simulate(t, fmt.Sprint(c.workerPool, initial), func(s *traffic) {
				result := s.serveWith(c.workerPool, "purple-wolf")
				s.startBurstsWith(initial, 0)
				if initial == c.workers {
					s.startBurstsWith(0, c.workers) // the ideal limit
				}
				start := time.Now()
				s.send(1, 600, 1, 0, reply{})
				s.drain(2 * time.Hour)
				s.lock.Lock()
				defer s.lock.Unlock()
				took[initial] = result.lastSuccess.Sub(start)
			})
		}
		if limit := took[reference] + time.Duration(c.roundTrips)*c.service; took[0] > limit {
			t.Errorf("%+v: the burst took %s, want at most %s", c.workerPool, took[0], limit)
		}
	}
}

func TestFailingEventsDoNotStopASlowStart(t *testing.T) {
	good := reply{status: 200, latency: 100 * ms}
	for _, bad := range lastUnderRace(t, reply{status: 400}, reply{status: 500, latency: 100 * ms}, hangs) {
		simulate(t, bad, func(s *traffic) {
			s.change(1, func(e *surehook.Endpoint) { e.Profile = "sentinel" })
			var events []*sentEvent
			for range 100 {
				events = append(events, s.send(1, 4, 1, 25*ms, good)...)
				s.send(1, 1, 1, 0, bad)
			}
			s.attemptedWithin(events, 1, 2*time.Second)
		})
	}
}

func TestSerialRetriesUseNoAttemptDuringAFault(t *testing.T) {
	bubble(t, func(k *desk) {
		var down atomic.Bool
		down.Store(true)
		outage(k, egress.NameServers, &down)
		k.endpoint(1, withSerialRetries)
		k.publish(1, 1)
		after(10 * time.Minute)
		want(t, "attempts during the outage", k.recordedAttempts(), 0)
		k.w.use(func(context.Context, string, string) egress.Result { return egress.Result{Status: 200} })
		down.Store(false)
		after(time.Minute)
		want(t, "attempts after it", k.recordedAttempts(), 1)
	})
}
