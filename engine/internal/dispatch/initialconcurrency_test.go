package dispatch

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/egress"
)

func (s *traffic) startBurstsWith(initial, limit int) {
	s.change(1, func(e *surehook.Endpoint) {
		e.Limits.InitialConcurrency = initial
		e.Limits.Concurrency = limit
	})
}

func TestABurstStartsWithTheInitialConcurrency(t *testing.T) {
	second := reply{status: 200, latency: time.Second}
	simulate(t, "adaptive", func(s *traffic) {
		s.startBurstsWith(1024, 0)
		events := s.send(1, 2000, 1, 0, second)
		want(s.t, "requests", s.w.count(host(1)), 1024)
		s.attemptedWithin(events, 1, 1100*ms)
	})
	simulate(t, "below a cap", func(s *traffic) {
		s.startBurstsWith(2, 8)
		events := s.send(1, 80, 1, 0, second)
		want(s.t, "requests", s.w.count(host(1)), 2)
		s.attemptedWithin(events, 1, 15*time.Second)
	})
	simulate(t, "beyond the fair share", func(s *traffic) {
		s.startBurstsWith(1024, 0)
		s.send(1, 1024, 1, 0, second)
		s.endpoint(2, profiled)
		s.attemptedWithin(s.send(2, 1, 1, 0, second), 1, ms)
	}, func(o *Options) { o.MaxInFlight = 256 })
}

// The queue begins after the first requests, so that the base latency does not depend on their order.
func TestTheHighestInitialConcurrencyStillAdaptsToAQueue(t *testing.T) {
	simulate(t, "200 requests per second", func(s *traffic) {
		var mu sync.Mutex
		var free time.Time
		var wait time.Duration
		queuesFrom := time.Now().Add(ms)
		s.w.use(func(context.Context, string, string) egress.Result {
			mu.Lock()
			wait = max(time.Until(free), 0) + 5*ms
			if time.Now().After(queuesFrom) {
				free = time.Now().Add(wait)
			}
			done := time.After(wait)
			mu.Unlock()
			<-done
			return egress.Result{Status: 200}
		})
		s.startBurstsWith(1024, 0)
		for range 7000 {
			s.publish(1, 1)
		}
		after(20 * time.Second)
		mu.Lock()
		if wait > time.Second {
			s.t.Errorf("the receiver's queue still takes %s", wait)
		}
		mu.Unlock()
		after(time.Minute)
	})
}
