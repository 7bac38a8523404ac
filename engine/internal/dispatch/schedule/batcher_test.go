package schedule

import (
	"fmt"
	"testing"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/breaker"
	"github.com/surehook/surehook/internal/core/storage"
)

func newBatchWorld(t *testing.T, ordered bool) *world {
	w := newWorld(t, 1)
	w.change(func(e *surehook.Endpoint) {
		e.Ordered = ordered
		e.Batch = surehook.Batch{MaxEvents: 10, MaxWait: surehook.MaxBatchWait}
	})
	return w
}

func TestABatchWaitsOnlyIfOtherEventsCanJoinIt(t *testing.T) {
	for name, tc := range map[string]struct {
		ordered, waits              bool
		attempt, firstAttempt, lost int
	}{
		"ordered first attempt":       {ordered: true, firstAttempt: 1, waits: true},
		"ordered retry":               {ordered: true, attempt: 1, firstAttempt: 1},
		"ordered retry after a crash": {ordered: true, attempt: 1, firstAttempt: 1, lost: 1},
		"ordered replay":              {ordered: true, attempt: 1, firstAttempt: 2},
		"unordered retry":             {attempt: 1, firstAttempt: 1, waits: true},
	} {
		t.Run(name, func(t *testing.T) {
			w := newBatchWorld(t, tc.ordered)
			r := w.store(1)
			r.Attempt = tc.attempt
			r.FirstAttempt = tc.firstAttempt
			r.Lost = tc.lost
			w.step(DueAt{Class: storage.AnyClass, Time: r.Due})
			w.run(surehook.MaxBatchWait / 2)
			if waits := len(w.rows) > 0; waits != tc.waits {
				t.Errorf("the delivery waits for its batch: %t, want %t", waits, tc.waits)
			}
		})
	}
}

func TestAProbeDoesNotWaitForItsBatch(t *testing.T) {
	for _, ordered := range []bool{false, true} {
		t.Run(fmt.Sprint("ordered=", ordered), func(t *testing.T) {
			w := newBatchWorld(t, ordered)
			w.change(func(e *surehook.Endpoint) {
				e.Limits.Attempts = 100
				e.Limits.Waits = []time.Duration{time.Second}
			})
			w.respond = func() (int, time.Duration) { return 502, ms }
			w.publish(1)
			for range 2 * breaker.Threshold * surehook.MaxBatchWait / time.Second {
				if !w.lane.gate.breaker.Restricts(true) {
					w.run(time.Second)
				}
			}
			if !w.lane.gate.breaker.Restricts(true) {
				t.Fatal("the breaker is closed, want it open")
			}
			w.respond = func() (int, time.Duration) { return 200, ms }
			w.run(surehook.MaxBatchWait / 2)
			if len(w.rows) > 0 {
				t.Error("the delivery is pending, want it sent as the next probe")
			}
		})
	}
}
