package dispatch

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/internal/core/egress"
	"github.com/surehook/surehook/internal/core/endpoint/retry"
	"github.com/surehook/surehook/profile"
)

// refusedAmongSuccesses publishes one event that always gets r, while others succeed
// for ten minutes. It returns the event's attempts.
func (s *traffic) refusedAmongSuccesses(r reply) []time.Duration {
	good := reply{status: 200}
	s.send(1, 1, 1, time.Second, good)
	refused := s.send(1, 1, 1, 0, r)[0]
	s.send(1, 60, 1, 10*time.Second, good)
	s.drain(7 * 24 * time.Hour)
	want(s.t, "rows", s.left(), 0)
	s.lock.Lock()
	defer s.lock.Unlock()
	return slices.Clone(refused.attempts)
}

func TestExtraRetriesAreBoundedAndKeepTheSchedule(t *testing.T) {
	for status, firstRetry := range map[int]time.Duration{429: 6 * time.Second, 503: 2 * time.Second} {
		simulate(t, status, func(s *traffic) {
			attempts := s.refusedAmongSuccesses(reply{status: status})
			schedule := profile.Standard.Retry
			extra := extraAttempts
			if len(attempts) != extra+schedule.Attempts {
				s.t.Fatalf("attempts after %v, want %d extra ones", attempts, extra)
			}
			if attempts[1] > firstRetry || attempts[extra] > 5*time.Minute {
				s.t.Errorf("the extra attempts are late: %v", attempts)
			}
			for i, wait := range schedule.Waits {
				if got := attempts[extra+i+1] - attempts[extra+i]; got < wait {
					s.t.Errorf("delay %d of the schedule is %s, want %s", i+1, got, wait)
				}
			}
			_, dead := s.spent()
			want(s.t, "dead letters", dead, 1)
		})
	}
}

func TestExtraRetriesHonorRetryAfter(t *testing.T) {
	simulate(t, 503, func(s *traffic) {
		attempts := s.refusedAmongSuccesses(reply{status: 503, retryAfter: []string{"20"}})
		for i := range 4 {
			if got := attempts[i+1] - attempts[i]; got < 20*time.Second || got > 25*time.Second {
				s.t.Errorf("delay %d is %s, want just over 20 s", i+1, got)
			}
		}
	})
}

func TestA429NeverShortensTheFirstDelay(t *testing.T) {
	for _, retryAfter := range [][]string{nil, {"0"}, {"soon"}} {
		simulate(t, retryAfter, func(s *traffic) {
			attempts := s.refusedAmongSuccesses(reply{status: 429, retryAfter: retryAfter})
			for i := 1; i < len(attempts); i++ {
				if got := attempts[i] - attempts[i-1]; got < profile.Standard.Retry.Waits[0] {
					s.t.Errorf("delay %d is only %s", i, got)
				}
			}
		})
	}
	simulate(t, "unless Retry-After allows it", func(s *traffic) {
		attempts := s.refusedAmongSuccesses(reply{status: 429, retryAfter: []string{"2"}})
		if got := attempts[1]; got < 2*time.Second || got > 3*time.Second {
			s.t.Errorf("the first delay is %s, want just over 2 s", got)
		}
	})
}

func TestSchedulesWithoutExtraRetries(t *testing.T) {
	for name, c := range map[string]struct {
		status int
		change func(*surehook.Endpoint)
	}{
		"500":          {500, func(*surehook.Endpoint) {}},
		"pylota":       {503, func(e *surehook.Endpoint) { e.Profile = "pylota" }},
		"sentinel":     {503, func(e *surehook.Endpoint) { e.Profile = "sentinel" }},
		"own waits":    {503, func(e *surehook.Endpoint) { e.Limits.Waits = []time.Duration{time.Minute} }},
		"own attempts": {503, func(e *surehook.Endpoint) { e.Limits.Attempts = 3 }},
	} {
		simulate(t, name, func(s *traffic) {
			s.change(1, c.change)
			attempts := s.refusedAmongSuccesses(reply{status: c.status})
			want(s.t, "attempts", len(attempts), retry.Attempts(request.Profile(s.eps[1]).Retry.With(s.eps[1].Limits)))
		})
	}
	if profile.PurpleWolf.OverloadRetries {
		t.Error("the purple-wolf profile has extra retries")
	}
}

func TestABurstToAChatServiceDrainsAtItsRate(t *testing.T) {
	simulate(t, "one per second", func(s *traffic) {
		var accepted time.Time
		s.w.use(func(context.Context, string, string) egress.Result {
			<-time.After(ms)
			s.lock.Lock()
			defer s.lock.Unlock()
			if time.Since(accepted) < time.Second {
				return egress.Result{Code: surehook.Status429, Status: 429, RetryAfter: []string{"1"}}
			}
			accepted = time.Now()
			return egress.Result{Status: 200}
		})
		for range 20 {
			s.publish(1, 1)
		}
		after(time.Minute)
		want(s.t, "rows", s.left(), 0)
		_, dead := s.spent()
		want(s.t, "dead letters", dead, 0)
	})
}
