package schedule

import (
	"slices"
	"testing"
	"time"

	"github.com/surehook/surehook"
)

// retry does to a row what a person's retry does.
func (w *world) retry(r *storedRow) {
	if !r.owned {
		r.Due = w.StoreNow()
		r.FirstAttempt = r.Attempt + 1
		w.step(Freed{})
	}
	w.step(Prioritized{Event: r.EventKey, Claimable: !r.owned})
}

func TestAPriorityDeliveryTakesTheNextRequest(t *testing.T) {
	singleThreaded(t)
	seen := map[string]int{}
	for seed := range uint64(300) {
		w := newWorld(t, seed)
		w.change(func(e *surehook.Endpoint) {
			e.Limits.Concurrency = oneOf(w.dice, 0, 1, 4)
			e.Limits.Rate = oneOf(w.dice, 0, 0.5, 20)
			e.Batch = oneOf(w.dice, surehook.Batch{}, surehook.Batch{}, surehook.Batch{MaxEvents: 5, MaxWait: time.Minute})
			e.Profile = oneOf(w.dice, "standard", "purple-wolf", "pylota")
		})
		status := oneOf(w.dice, 200, 502, 0)
		w.respond = func() (int, time.Duration) { return status, time.Second }
		for range 200 {
			w.publish(100)
		}
		w.run(oneOf(w.dice, time.Second, 20*time.Second, 2*time.Minute))
		waiting := slices.DeleteFunc(slices.Clone(w.rows), func(r *storedRow) bool { return r.owned && !w.inQueue(r) })
		if len(waiting) == 0 {
			continue
		}
		r := waiting[w.dice.IntN(len(waiting))]
		switch {
		case w.lane.gate.breaker.Restricts(true):
			seen["open breaker"]++
		case r.owned:
			seen["in memory"]++
		default:
			seen["in the store"]++
		}
		if got := w.nextStart(r); got != r.EventKey {
			t.Fatalf("seed %d: event %d was retried, and event %d started next", seed, r.EventKey, got)
		}
	}
	if len(seen) != 3 {
		t.Errorf("the seeds reached only %v", seen)
	}
}

func (w *world) inQueue(r *storedRow) bool {
	return slices.Contains(slices.Collect(w.lane.Payloads()), Payload(r.payload))
}

// nextStart gives a row priority, and returns the event of the next request within 15 seconds, or 0.
func (w *world) nextStart(r *storedRow) (event int64) {
	w.afterStep = func(_ Event, a *Actions) {
		if event == 0 && len(a.Start) > 0 {
			event = a.Start[0].EventKey
		}
	}
	if !r.owned {
		r.Due = w.StoreNow()
	}
	w.step(Prioritized{Event: r.EventKey, Claimable: !r.owned})
	w.run(15 * time.Second)
	return event
}
