// Package clockwatch reacts to clocks that step or cannot be trusted; see docs/adr/0039-clocks.md.
package clockwatch

import (
	"context"
	"log/slog"
	"time"

	"github.com/surehook/surehook/engine/internal/lifecycle"
	"github.com/surehook/surehook/internal/core/storage"
)

// smallestStep is the smallest change of a clock that is acted on. A smaller one delays
// a delivery by less than that.
const smallestStep = time.Second

// startupPause follows each page of the startup check. That check rarely finds anything, and at
// full speed it would slow down publishers for as long as it takes to read a large backlog.
const startupPause = 100 * time.Millisecond

// DueWatcher keeps work on time when a clock steps. Timers follow the monotonic clock, so
// they miss a forward step, and a step back leaves stored due times too far ahead.
type DueWatcher struct {
	times storage.DueTimes
	log   *slog.Logger
	wake  func()

	node, store stepDetector
	passes      int  // of Clamp that Check still has to make
	checked     bool // CheckAtStartup has succeeded
}

// NewDueWatcher watches the node's and the store's clock. wake must make all waiting work
// read its due times again.
func NewDueWatcher(times storage.DueTimes, node, store func() time.Time, wake func(), log *slog.Logger) *DueWatcher {
	return &DueWatcher{times: times, log: log, wake: wake, node: newStepDetector(node), store: newStepDetector(store)}
}

// Check acts on the steps since the last call. It watches the node's clock as well, because
// only that one shows a suspend before the database is queried again. Calls must not overlap.
func (w *DueWatcher) Check(ctx context.Context) error {
	nodeStep := w.node.step()
	storeStep := w.store.step()
	if max(nodeStep.Abs(), storeStep.Abs()) >= smallestStep {
		w.wake()
	}
	if storeStep <= -smallestStep {
		w.passes = 2 // the first can miss a transaction that began before the step
	}
	if w.passes == 0 {
		return nil
	}
	if err := w.clamp(ctx, ctx.Err); err != nil {
		return err
	}
	w.passes--
	return nil
}

// CheckAtStartup acts on a step back that happened while no node ran. It does nothing once it
// has succeeded. It can take minutes, so it may overlap with Check, but not with itself.
func (w *DueWatcher) CheckAtStartup(ctx context.Context) error {
	if w.checked {
		return nil
	}
	err := w.clamp(ctx, func() error { return lifecycle.Sleep(ctx, startupPause) })
	w.checked = err == nil
	return err
}

func (w *DueWatcher) clamp(ctx context.Context, pause func() error) error {
	moved, err := w.times.ClampDueTimes(ctx, pause)
	if moved > 0 {
		w.log.Warn("moved back due times that were stored while the clock was ahead", "rows", moved)
	}
	if err != nil {
		return err
	}
	w.wake() // even if nothing was moved: another node may have been first
	return nil
}

// stepDetector compares a wall clock with the monotonic clock.
type stepDetector struct {
	now             func() time.Time
	wall, monotonic time.Time // at the last reading
}

func newStepDetector(now func() time.Time) stepDetector {
	return stepDetector{now: now, wall: now().Round(0), monotonic: time.Now()}
}

// step returns how far the clock has stepped since the last call. It is negative for a step back.
func (d *stepDetector) step() time.Duration {
	last := *d
	*d = newStepDetector(d.now)
	return d.wall.Sub(last.wall) - d.monotonic.Sub(last.monotonic)
}
