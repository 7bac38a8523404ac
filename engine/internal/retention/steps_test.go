package retention

import (
	"testing"
	"time"

	"github.com/surehook/surehook/internal/testkit"
)

// Other work gets at least half of the time.
func TestRetentionRestsByHowLongItWorks(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		start, steps := time.Now(), []time.Duration{time.Millisecond, time.Second, fallingBehind, time.Second, time.Millisecond}
		err := repeat(t.Context(), func() (bool, error) {
			<-time.After(steps[0])
			steps = steps[1:]
			return len(steps) > 0, nil
		})
		if took := time.Since(start); len(steps) != 0 || err != nil || took != 5*time.Millisecond+5*time.Second+fallingBehind+longestRest+2*time.Second+time.Millisecond {
			t.Errorf("%d steps are left after %s, %v", len(steps), took, err)
		}
	})
}
