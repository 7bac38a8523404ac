package engine_test

import (
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/testkit/enginetest"
	"github.com/surehook/surehook/internal/testkit/receivertest"
)

func TestRetrySchedulesRunForDaysAcrossRestarts(t *testing.T) {
	t.Parallel()
	const s, m, h = time.Second, time.Minute, time.Hour
	for _, c := range []struct {
		profile   string
		delays    []time.Duration
		low, high float64 // the jitter's factors
	}{
		{profile: "standard", low: 1, high: 1.2,
			delays: []time.Duration{5 * s, 5 * m, 30 * m, 2 * h, 5 * h, 10 * h, 10 * h}},
		{profile: "pylota", low: 0.9, high: 1.1,
			delays: []time.Duration{30 * s, 2 * m, 10 * m, 30 * m, h, 2 * h, 4 * h, 8 * h, 12 * h, 12 * h, 12 * h, 19 * h}},
	} {
		t.Run(c.profile, func(t *testing.T) {
			enginetest.EachStore(t, func(t *testing.T, dsn string) {
				b := startOn(t, dsn)
				r := receivertest.New(t, status(500))
				ep, _ := b.hook(r, func(w *engine.Webhook) {
					w.Profile = c.profile
					w.Limits = surehook.Limits{}
				})
				b.publish("a", "1")
				for i, delay := range c.delays {
					a := b.attempt(ep, i+1)
					wait := b.seen()[i].Wait
					if factor := float64(wait) / float64(delay); factor < c.low || factor > c.high {
						t.Errorf("after attempt %d: %v, want about %v", i+1, wait, delay)
					}
					if a.NextDue.Sub(a.CreatedAt) < wait-time.Second {
						t.Errorf("attempt %d at %v is retried at %v, before its delay of %v", i+1, a.CreatedAt, a.NextDue, wait)
					}
					b.leap(wait)
					b.restart() // a running engine's timers follow real time
				}
				b.idle()
				if n := len(r.Requests()); n != len(c.delays)+1 || b.letter(ep) != surehook.Status5xx {
					t.Errorf("%d requests, and the dead letter %q", n, b.letter(ep))
				}
			})
		})
	}
}
