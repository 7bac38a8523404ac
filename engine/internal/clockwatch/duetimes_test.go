package clockwatch_test

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/surehook/surehook/engine/internal/clockwatch"
	"github.com/surehook/surehook/internal/testkit"
)

// rightDueTimes is a store whose due times need no correction.
type rightDueTimes struct{}

func (rightDueTimes) ClampDueTimes(context.Context, func() error) (int64, error) { return 0, nil }

func TestAStepOfEitherClockWakesWaitingWork(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		var node, store time.Duration
		clock := func(offset *time.Duration) func() time.Time {
			return func() time.Time { return time.Now().Add(*offset) }
		}
		wakes := 0
		watcher := clockwatch.NewDueWatcher(rightDueTimes{}, clock(&node), clock(&store), func() { wakes++ }, slog.New(slog.DiscardHandler))
		for i, step := range []struct {
			node, store time.Duration
			wakes       int
		}{
			{0, 0, 0},
			{time.Hour, 0, 1},
			{0, 0, 0},
			{0, -time.Hour, 2}, // at once, and after the first pass over the due times
			{0, 0, 1},          // after the second pass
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

// backlog stands in for a store with many pages of correct due times.
type backlog struct{ passes atomic.Int64 }

func (b *backlog) ClampDueTimes(_ context.Context, pause func() error) (int64, error) {
	for range 100 {
		if err := pause(); err != nil {
			return 0, err
		}
	}
	b.passes.Add(1)
	return 0, nil
}

func TestOnlyTheStartupCheckIsPaced(t *testing.T) {
	testkit.Bubble(t, func(t *testing.T) {
		var times backlog
		var offset time.Duration
		clock := func() time.Time { return time.Now().Add(offset) }
		watcher := clockwatch.NewDueWatcher(&times, clock, clock, func() {}, slog.New(slog.DiscardHandler))
		start := time.Now()
		startup := make(chan error)
		go func() { startup <- watcher.CheckAtStartup(t.Context()) }()

		offset = -time.Hour
		if err := watcher.Check(t.Context()); err != nil || times.passes.Load() != 1 || time.Since(start) > 0 {
			t.Errorf("a step got %d passes in %s, want one at once: %v", times.passes.Load(), time.Since(start), err)
		}
		if err := <-startup; err != nil || time.Since(start) == 0 {
			t.Errorf("the startup check took %s, want pauses: %v", time.Since(start), err)
		}
		if err := watcher.CheckAtStartup(t.Context()); err != nil || times.passes.Load() != 2 {
			t.Errorf("%d passes, want no second startup check: %v", times.passes.Load(), err)
		}
	})
}
