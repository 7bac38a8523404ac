package dispatch

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/endpoint/retry"
)

var fixedScheduleProfiles = []string{"pylota", "sentinel"}

var minuteSchedule = surehook.RetryPolicy{Waits: []time.Duration{500 * ms, time.Second, 2 * time.Second, 4 * time.Second,
	8 * time.Second, 16 * time.Second, 32 * time.Second}}

// withMinuteSchedule gives an endpoint a fixed schedule that lasts about a minute.
func withMinuteSchedule(e *surehook.Endpoint) {
	e.Profile = "sentinel"
	e.Limits.Waits = minuteSchedule.Waits
}

// keptSchedule waits for the events' last attempts, and checks every retry delay.
func (s *traffic) keptSchedule(events []*sentEvent, tolerance time.Duration) {
	s.t.Helper()
	s.drain(4 * 24 * time.Hour)
	policy := request.Profile(s.eps[1]).Retry.With(s.eps[1].Limits)
	s.lock.Lock()
	defer s.lock.Unlock()
	for i, e := range events {
		if len(e.attempts) != retry.Attempts(policy) {
			s.t.Fatalf("event %d was attempted after %v, want %d attempts", i, e.attempts, retry.Attempts(policy))
		}
		for k := 1; k < len(e.attempts); k++ {
			scheduled, _ := retry.Next(policy, k, 0, s.opt.Random())
			got := e.attempts[k] - e.attempts[k-1] - e.latency
			if got < scheduled || got > scheduled+tolerance {
				s.t.Fatalf("delay %d of event %d is %s, want %s", k, i, got, scheduled)
			}
		}
	}
}

func TestFixedSchedulesHoldWhenDeliveriesFailTogether(t *testing.T) {
	for _, name := range lastUnderRace(t, fixedScheduleProfiles...) {
		for _, failure := range []reply{
			{status: 500},
			{status: 502, latency: time.Second},
			{status: 503, latency: 20 * ms},
			{status: 429, retryAfter: []string{"30"}},
			hangs,
		} {
			simulate(t, fmt.Sprint(name, failure), func(s *traffic) {
				s.change(1, func(e *surehook.Endpoint) { e.Profile = name })
				s.send(1, 10, 1, 50*ms, reply{status: 200, latency: 200 * ms})
				s.keptSchedule(s.send(1, 50, 1, 0, failure), 2*scheduleGrace)
			})
		}
	}
}

// Response times that vary must not look like a queue.
func TestFixedSchedulesHoldWhenAConcurrentReceiverRecovers(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		typical := time.Duration(20+random.IntN(1000)) * ms
		sigma := random.Float64()
		pause := time.Duration(random.IntN(200)) * ms
		simulate(t, fmt.Sprint(seed, typical, sigma, pause), func(s *traffic) {
			s.change(1, withMinuteSchedule)
			recovery := time.Now().Add(10 * time.Second)
			attempts := map[string]int{}
			due := map[string]time.Time{}
			var latest time.Duration
			s.w.use(func(_ context.Context, _, id string) egress.Result {
				s.lock.Lock()
				if attempts[id] > 0 {
					latest = max(latest, time.Since(due[id]))
				}
				attempts[id]++
				due[id] = time.Now().Add(retry.Table(minuteSchedule, attempts[id]))
				latency := time.Duration(float64(typical) * math.Exp(sigma*random.NormFloat64()))
				s.lock.Unlock()
				if time.Now().Before(recovery) {
					return egress.Result{Code: surehook.Connect}
				}
				<-time.After(latency)
				return egress.Result{Status: 200}
			})
			s.send(1, 100, 1, pause, reply{})
			s.drain(time.Hour)
			s.lock.Lock()
			defer s.lock.Unlock()
			if latest > 2*scheduleGrace {
				s.t.Errorf("a retry was %s late, want at most %s", latest, 2*scheduleGrace)
			}
		})
	}
}

func TestFixedSchedulesRespectAnEndpointsCap(t *testing.T) {
	for _, name := range fixedScheduleProfiles {
		simulate(t, name, func(s *traffic) {
			s.change(1, func(e *surehook.Endpoint) {
				e.Profile = name
				e.Limits.Concurrency = 4
			})
			s.send(1, 40, 1, 0, hangs)
			after(10 * time.Minute)
			want(s.t, "highest concurrency", s.w.highest, 4)
		})
	}
}

func TestFixedSchedulesDoNotSendABacklogAtOnce(t *testing.T) {
	for name, change := range map[string]func(*row){
		"replays": func(r *row) { r.FirstAttempt = r.Attempt + 1 },
		"overdue": func(r *row) { r.Due = r.Due.Add(-time.Hour) },
	} {
		simulate(t, name, func(s *traffic) {
			s.change(1, func(e *surehook.Endpoint) {
				e.Profile = "pylota"
				e.Limits.Paused = true
			})
			s.send(1, 100, 1, 0, reply{status: 200, latency: 3 * time.Second})
			s.m.set(func() {
				for _, r := range s.m.rows {
					r.Attempt = 1
					change(r)
				}
			})
			s.change(1, func(e *surehook.Endpoint) { e.Limits.Paused = false })
			after(2 * time.Second)
			want(s.t, "requests", s.w.count(host(1)), 1)
		})
	}
}

// limitedReceiver returns the reply to a request that arrives at a time.
type limitedReceiver func(now time.Duration) reply

const roundTrip = 20 * ms

func twoWorkers() limitedReceiver {
	const service = 200 * ms
	var busyUntil [2]time.Duration
	return func(now time.Duration) reply {
		for i := range busyUntil {
			if busyUntil[i] <= now {
				busyUntil[i] = now + service
				return reply{status: 200, latency: service + roundTrip}
			}
		}
		return reply{status: 503, latency: roundTrip}
	}
}

func tenPerSecond() limitedReceiver {
	const quota = 10
	tokens := float64(quota)
	var refilled time.Duration
	return func(now time.Duration) reply {
		tokens = min(tokens+(now-refilled).Seconds()*quota, quota)
		refilled = now
		if tokens < 1 {
			return reply{status: 429, latency: roundTrip}
		}
		tokens--
		return reply{status: 200, latency: 20*ms + roundTrip}
	}
}

// This burst takes longer to deliver than the schedule lasts.
func TestFixedSchedulesHoldWhileFirstAttemptsAdaptToALimit(t *testing.T) {
	for name, receiver := range map[string]limitedReceiver{"workers": twoWorkers(), "quota": tenPerSecond()} {
		simulate(t, name, func(s *traffic) {
			s.change(1, withMinuteSchedule)
			origin := time.Now()
			attempts := map[string]int{}
			due := map[string]time.Time{}
			var latest time.Duration
			s.w.use(func(_ context.Context, _, id string) egress.Result {
				s.lock.Lock()
				res := receiver(time.Since(origin))
				if attempts[id] > 0 {
					latest = max(latest, time.Since(due[id]))
				}
				attempts[id]++
				due[id] = time.Now().Add(res.latency + retry.Table(minuteSchedule, attempts[id]))
				s.lock.Unlock()
				<-time.After(res.latency)
				return egress.Result{Status: res.status, Code: codeOf(res.status)}
			})
			const events = 1000
			for range events {
				s.publish(1, 1)
			}
			after(10 * time.Minute)
			want(s.t, "rows", s.left(), 0)
			s.lock.Lock()
			defer s.lock.Unlock()
			if latest > 2*scheduleGrace {
				s.t.Errorf("a retry was %s late", latest)
			}
			_, dead := s.spent()
			if dead > events/10 {
				s.t.Errorf("%d of %d events are dead letters", dead, events)
			}
		})
	}
}

func TestSerialRetriesLoseNothingAtALimitedReceiver(t *testing.T) {
	for name, receiver := range map[string]limitedReceiver{"workers": twoWorkers(), "quota": tenPerSecond()} {
		simulate(t, name, func(s *traffic) {
			s.change(1, withSerialRetries)
			origin := time.Now()
			s.w.use(func(context.Context, string, string) egress.Result {
				s.lock.Lock()
				res := receiver(time.Since(origin))
				s.lock.Unlock()
				<-time.After(res.latency)
				return egress.Result{Status: res.status, Code: codeOf(res.status)}
			})
			for range 1000 {
				s.publish(1, 1)
			}
			after(10 * time.Minute)
			want(s.t, "rows", s.left(), 0)
			_, dead := s.spent()
			want(s.t, "dead letters", dead, 0)
		})
	}
}

func withSerialRetries(e *surehook.Endpoint) { e.Profile = "purple-wolf" }

func TestFailingFixedSchedulesDoNotDelayOtherTenants(t *testing.T) {
	for _, name := range lastUnderRace(t, fixedScheduleProfiles...) {
		for _, failure := range []reply{{status: 500}, hangs} {
			simulate(t, fmt.Sprint(name, failure), func(s *traffic) {
				for key := int64(2); key <= 20; key++ {
					s.endpoint(key, profiled, func(e *surehook.Endpoint) {
						e.Tenant = fmt.Sprint("tenant", key)
						e.Profile = name
					})
					s.send(key, 20, 1, 0, failure)
				}
				s.attemptedWithin(s.send(1, 120, 1, 500*ms, reply{status: 200}), 1, 0)
			}, func(o *Options) { o.MaxInFlight = 128 })
		}
	}
}
