package clockwatch_test

import (
	"log/slog"
	"testing"
	"time"

	"github.com/surehook/surehook/engine/internal/clockwatch"
	"github.com/surehook/surehook/internal/testkit"
)

func TestAStepOfEitherClockWakesWaitingWorkOnce(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		var node, store time.Duration
		clock := func(offset *time.Duration) func() time.Time {
			return func() time.Time { return time.Now().Add(*offset) }
		}
		wakes := 0
		watcher := clockwatch.NewDueWatcher(nil, clock(&node), clock(&store), func() { wakes++ }, slog.New(slog.DiscardHandler))
		for i, step := range []struct {
			node, store time.Duration
			wakes       int
		}{
			{0, 0, 0},
			{time.Hour, 0, 1},
			{0, 0, 0},
			{0, -time.Hour, 1},
			{500 * time.Millisecond, 0, 0},
		} {
			node += step.node
			store += step.store
			wakes = 0
			if err := watcher.Check(t.Context()); err != nil || wakes != step.wakes {
				t.Errorf("step %d: %d wakes, want %d; error %v", i, wakes, step.wakes, err)
			}
		}
	})
}
