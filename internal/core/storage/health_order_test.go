package storage

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/surehook/surehook"
)

// Concurrent attempts are not recorded in the order in which they finish.
func TestTheFailureThatReachesTheCountDisablesInAnyOrder(t *testing.T) {
	const failures = 10
	for seed := range uint64(50) {
		var h surehook.Health
		for i, second := range rand.New(rand.NewPCG(seed, 0)).Perm(failures) {
			var tally HealthTally
			outcome := failure(time.Duration(second)*time.Second, surehook.Timeout)
			tally.Add(outcome)
			next, _, reason, trigger := tally.Settle(h, 1, HealthRule{After: failures})
			h = next
			if (reason == surehook.ReasonFailing) != (i == failures-1) {
				t.Fatalf("seed %d: reason %q after %d failures", seed, reason, i+1)
			}
			if trigger != outcome.Attempt {
				t.Fatalf("seed %d: the trigger is %+v, want the recorded attempt", seed, trigger)
			}
		}
		if want := finished(failure((failures-1)*time.Second, surehook.Timeout).Attempt); !h.LastFailureAt.Equal(want) {
			t.Fatalf("seed %d: last failure at %v, want %v", seed, h.LastFailureAt, want)
		}
	}
}
