package dispatch

import (
	"context"
	"fmt"
	"math"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
	"github.com/surehook/surehook/internal/core/egress"
)

// These tests run the whole dispatcher against scripted receivers on virtual time.

const ms = time.Millisecond

// reply is how the receiver treats an event.
type reply struct {
	status     int // 0 is a timeout
	latency    time.Duration
	retryAfter []string
}

var hangs = reply{latency: 15 * time.Second}

// sentEvent records the attempts of one event, as offsets from its publication.
type sentEvent struct {
	reply
	published time.Time
	attempts  []time.Duration
}

type traffic struct {
	*desk
	lock   sync.Mutex
	events map[string]*sentEvent
}

func simulate(t *testing.T, name any, f func(*traffic), change ...func(*Options)) {
	defaults := func(o *Options) { o.MaxInFlight, o.MaxMemory = 4096, 16<<20 }
	t.Run(fmt.Sprint(name), func(t *testing.T) {
		bubble(t, func(k *desk) {
			s := &traffic{desk: k, events: map[string]*sentEvent{}}
			k.w.use(s.receive)
			k.endpoint(1, profiled)
			f(s)
		}, slices.Insert(change, 0, defaults)...)
	})
}

func (s *traffic) receive(ctx context.Context, _, id string) egress.Result {
	s.lock.Lock()
	e := s.events[id]
	e.attempts = append(e.attempts, time.Since(e.published))
	r := e.reply
	s.lock.Unlock()
	select {
	case <-time.After(r.latency):
	case <-ctx.Done():
		return egress.Result{Cancelled: true}
	}
	return egress.Result{Status: r.status, Code: codeOf(r.status), RetryAfter: r.retryAfter}
}

// send publishes n events of a size to an endpoint, pausing after each.
func (s *traffic) send(endpoint int64, n, size int, pause time.Duration, r reply) (events []*sentEvent) {
	for range n {
		e := &sentEvent{reply: r, published: time.Now()}
		e.latency = max(e.latency, ms) + time.Duration(s.ids+1) // distinct end times keep the order of responses repeatable
		s.lock.Lock()
		s.events[fmt.Sprint("evt_", s.ids+1)] = e
		s.lock.Unlock()
		s.publish(size, endpoint)
		synctest.Wait()
		if events = append(events, e); pause > 0 {
			after(pause)
		}
	}
	return events
}

// attemptedWithin checks the delay of every event's nth attempt.
func (s *traffic) attemptedWithin(events []*sentEvent, nth int, limit time.Duration) {
	s.t.Helper()
	after(limit + ms)
	s.lock.Lock()
	defer s.lock.Unlock()
	for i, e := range events {
		if len(e.attempts) < nth || e.attempts[nth-1] > limit {
			s.t.Errorf("event %d was attempted after %v, want attempt %d within %s", i, e.attempts, nth, limit)
			return
		}
	}
}

func (s *traffic) waitsFor(endpoint int64, reason WaitReason) {
	s.t.Helper()
	synctest.Wait()
	if got, _ := s.LaneStats(endpoint); got.Waiting != reason {
		s.t.Errorf("the lane waits for %q, want %q", got.Waiting, reason)
	}
}

func TestConcurrencyAdaptsUnlessItIsCapped(t *testing.T) {
	distant := reply{status: 200, latency: 200 * ms}
	simulate(t, "adaptive", func(s *traffic) {
		s.attemptedWithin(s.send(1, 450, 1, time.Second/150, distant)[150:], 1, 0)
	})
	for own, limit := range map[int]int{0: 5, 12: 12} {
		simulate(t, limit, func(s *traffic) {
			s.change(1, func(e *surehook.Endpoint) { e.Limits.Concurrency = own })
			s.send(1, 450, 1, time.Second/150, distant)
			s.waitsFor(1, schedule.WaitConcurrency)
			after(time.Minute)
			want(s.t, "highest concurrency", s.w.highest, limit)
		}, func(o *Options) { o.DefaultConcurrency = 5 })
	}
}

func TestACapIsUsedAgainAfterOverload(t *testing.T) {
	simulate(t, "64", func(s *traffic) {
		s.change(1, func(e *surehook.Endpoint) { e.Limits.Concurrency = 64 })
		s.send(1, 8, 1, 0, reply{status: 200, latency: 100 * ms})
		rejected := s.send(1, 40, 1, 0, reply{status: 503})
		after(50 * ms)
		if got, _ := s.LaneStats(1); got.Limit > 8 {
			s.t.Errorf("the limit is %d, although the receiver serves only 8 requests", got.Limit)
		}
		s.lock.Lock()
		for _, e := range rejected {
			e.status = 200
		}
		s.lock.Unlock()
		s.send(1, 1000, 1, 0, reply{status: 200, latency: 100 * ms})
		after(10 * time.Second)
		got, _ := s.LaneStats(1)
		want(s.t, "limit", got.Limit, 64)
		want(s.t, "highest concurrency", s.w.highest, 64)
	})
}

func TestRejectedEventsDoNotDelayGoodOnes(t *testing.T) {
	for _, status := range lastUnderRace(t, 400, 500, 503) {
		for _, c := range []struct {
			bad                 int
			latency, gap, pause time.Duration
		}{{30, 0, 0, time.Second}, {100, 0, 0, 50 * ms}, {100, 0, time.Minute, 50 * ms}, {300, 100 * ms, 0, 50 * ms}} {
			simulate(t, fmt.Sprint(status, c), func(s *traffic) {
				bad := s.send(1, c.bad, 1, 0, reply{status: status, latency: c.latency})
				after(c.gap + ms)
				limit := 2 * time.Second
				if status == 503 {
					// A 503 reports overload, so the limiter slows down until badEventsRetries retries have
					// failed right after a success. Until then, good events wait for up to 3.6 s.
					limit = 4 * time.Second
				}
				s.attemptedWithin(s.send(1, 160, 1, c.pause, reply{status: 200, latency: c.latency}), 1, limit)
				s.attemptedWithin(bad, 2, 2*time.Hour)
			})
		}
	}
}

func TestAMixOfFailingEventsDoesNotDelayGoodOnes(t *testing.T) {
	for _, share := range lastUnderRace(t, 0.2, 0.5, 0.8) {
		for _, pause := range lastUnderRace(t, 0, 100*ms) {
			simulate(t, fmt.Sprint(share, pause), func(s *traffic) {
				s.change(1, func(e *surehook.Endpoint) { e.Limits.Waits = slices.Repeat([]time.Duration{2 * time.Second}, 7) })
				var good []*sentEvent
				random := rng()
				for range 300 {
					if random() < share {
						s.send(1, 1, 1, pause, reply{status: 500})
					} else {
						good = append(good, s.send(1, 1, 1, pause, reply{status: 200})...)
					}
				}
				s.attemptedWithin(append(good, s.send(1, 30, 1, time.Second, reply{status: 200})...), 1, 5*time.Second)
			})
		}
	}
}

func TestASteadyShareOfFailuresDoesNotThrottleAnEndpoint(t *testing.T) {
	for _, status := range lastUnderRace(t, 429, 500, 503) {
		for _, share := range lastUnderRace(t, 0.05, 0.2) {
			simulate(t, fmt.Sprint(status, share), func(s *traffic) {
				var events []*sentEvent
				random := rng()
				for range 900 {
					r := reply{status: 200, latency: 103 * ms}
					if random() < share {
						r.status = status
					}
					events = append(events, s.send(1, 1, 1, 100*ms, r)...)
				}
				s.attemptedWithin(events, 1, 5*time.Second)
			})
		}
	}
}

func TestHangingEventsDoNotDelayGoodOnes(t *testing.T) {
	good := reply{status: 200, latency: 100 * ms}
	for _, n := range lastUnderRace(t, 10, 40, 300) {
		simulate(t, fmt.Sprint(n, " at once"), func(s *traffic) {
			s.send(1, n, 1, 0, hangs)
			after(time.Second)
			s.attemptedWithin(s.send(1, 400, 1, 100*ms, good), 1, time.Second)
		})
	}
	simulate(t, "a steady share", func(s *traffic) {
		var events []*sentEvent
		for range 200 {
			s.send(1, 1, 1, 0, hangs)
			events = append(events, s.send(1, 10, 1, 20*ms, good)...)
		}
		s.attemptedWithin(events, 1, 100*ms)
	})
}

func TestSteadyEventsDoNotWaitWhenLatencyRises(t *testing.T) {
	for _, slow := range []time.Duration{800 * ms, 1500 * ms, 3 * time.Second} {
		simulate(t, slow, func(s *traffic) {
			const pause = time.Second / 60 // within the connection budget of one core
			s.send(1, 120, 1, pause, reply{status: 200, latency: 50 * ms})
			s.attemptedWithin(s.send(1, 600, 1, pause, reply{status: 200, latency: slow}), 1, 100*ms)
		})
	}
}

func TestSteadyEventsDoNotWaitWhileLatencyDrifts(t *testing.T) {
	for name, latency := range map[string]func(t float64) float64{
		"rises to 8 s": func(t float64) float64 { return 0.1 + min(max(t-10, 0)/15, 1)*7.9 },
		"steps to 9 s": func(t float64) float64 { return 0.1 + 8.9*min(math.Floor(t/10), 1) },
		"oscillates":   func(t float64) float64 { return 2.55 - 2.5*math.Cos(2*math.Pi*t/20) },
	} {
		simulate(t, name, func(s *traffic) {
			var events []*sentEvent
			for i := range 700 {
				events = append(events, s.send(1, 1, 1, 100*ms, reply{status: 200, latency: time.Duration(latency(float64(i)/10) * float64(time.Second))})...)
			}
			s.attemptedWithin(events, 1, 100*ms)
		})
	}
}

func TestAShortOutageLeavesNoLimitBehind(t *testing.T) {
	for _, latency := range lastUnderRace(t, 20*ms, 200*ms, time.Second) {
		for _, failing := range lastUnderRace(t, 15, 50, 200) {
			simulate(t, fmt.Sprint(latency, failing), func(s *traffic) {
				good := reply{status: 200, latency: latency}
				s.send(1, 300, 1, 10*ms, good)
				outage := s.send(1, failing, 1, 10*ms, reply{status: 502})
				s.lock.Lock()
				for _, e := range outage {
					e.reply = good
				}
				s.lock.Unlock()
				s.attemptedWithin(s.send(1, 800, 1, 10*ms, good), 1, time.Second+2*latency)
			})
		}
	}
}

func TestRetriesAndFirstAttemptsShareAnEndpoint(t *testing.T) {
	for name, limits := range map[string]surehook.Limits{"concurrency": {Concurrency: 1}, "rate": {Rate: 10}} {
		simulate(t, "retries do not starve under a limit on "+name, func(s *traffic) {
			s.change(1, func(e *surehook.Endpoint) { e.Limits = limits })
			failed := s.send(1, 5, 1, 0, reply{status: 500})
			s.send(1, 300, 1, 0, reply{status: 200, latency: 100 * ms})
			s.attemptedWithin(failed, 2, 10*time.Second)
		})
	}
	simulate(t, "first attempts do not wait for retries", func(s *traffic) {
		s.change(1, func(e *surehook.Endpoint) { e.Limits.Concurrency = 8 })
		s.send(1, 200, 1, 0, reply{status: 400, latency: time.Second})
		after(35 * time.Second)
		s.waitsFor(1, schedule.WaitConcurrency)
		s.attemptedWithin(s.send(1, 20, 1, 70*ms, reply{status: 200}), 1, 0)
	})
}

func TestSentinelKeepsItsScheduleWithABacklog(t *testing.T) {
	for _, status := range lastUnderRace(t, 500, 503, 429) {
		simulate(t, status, func(s *traffic) {
			s.change(1, func(e *surehook.Endpoint) { e.Profile = "sentinel" })
			s.attemptedWithin(s.send(1, 200, 1, 0, reply{status: status, latency: 20 * ms, retryAfter: []string{"30"}}), 5, 8*time.Second)
		})
	}
}

func TestRetryAfterPausesOnlyProfilesThatHonorIt(t *testing.T) {
	for name, reason := range map[string]WaitReason{"standard": schedule.WaitRetryAfter, "pylota": "", "purple-wolf": schedule.WaitBreaker} {
		simulate(t, name, func(s *traffic) {
			s.change(1, func(e *surehook.Endpoint) { e.Profile = name })
			s.w.use(func(context.Context, string, string) egress.Result {
				return egress.Result{Code: surehook.Status429, Status: 429, RetryAfter: []string{"30"}}
			})
			s.publish(1, 1)
			after(1600 * ms)
			s.waitsFor(1, reason)
			if name == "purple-wolf" {
				want(s.t, "requests", s.w.count(host(1)), 3)
			}
		})
	}
}

func TestStalledTenantsDoNotDelayAHealthyOne(t *testing.T) {
	for name, c := range map[string]struct {
		size   int
		reply  reply
		reason WaitReason
	}{"slow": {1, reply{status: 200, latency: 10 * time.Second}, schedule.WaitCapacity}, "hang": {1, hangs, schedule.WaitCapacity}, "large": {64 << 10, hangs, schedule.WaitMemory}} {
		const memory = 512 << 10
		simulate(t, name, func(s *traffic) {
			for key := int64(2); key <= 100; key++ {
				s.endpoint(key, profiled)
				s.send(key, 8, c.size, 0, c.reply)
			}
			s.attemptedWithin(s.send(1, 20, 1, 100*ms, reply{status: 200}), 1, 0)
			s.waitsFor(100, c.reason)
			for range 40 {
				s.attemptedWithin(s.send(1, 1, 1, time.Second, reply{status: 200}), 1, 0)
				if got := s.Stats(); got.Bytes > int64((1+inFlightFactor)*memory+got.InFlight*8<<10) {
					s.t.Errorf("memory is not bounded: %+v", got)
				}
			}
			s.w.use(nil)
			after(time.Hour)
			want(s.t, "rows", s.left(), 0)
		}, func(o *Options) { o.MaxInFlight, o.MaxMemory = 256, memory })
	}
}

func TestDeliveriesHeldDuringCrashesResumeAfterProbation(t *testing.T) {
	simulate(t, "five crashes", func(s *traffic) {
		s.change(1, func(e *surehook.Endpoint) { e.Limits.Paused = true })
		events := s.send(1, 40, 1, 0, reply{status: 200, latency: 1500 * ms})
		s.m.set(func() {
			for _, r := range s.m.rows {
				r.Lost = 5
			}
		})
		s.change(1, func(e *surehook.Endpoint) { e.Limits.Paused = false })
		after(probation - ms)
		want(s.t, "requests during probation", s.w.count(host(1)), 0)
		s.attemptedWithin(events, 1, probation+5*time.Second)
	})
}
