package enginetest

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/surehook/surehook/engine"
	"github.com/surehook/surehook/internal/core/engineparts"
	"github.com/surehook/surehook/internal/core/system/background"
)

// patience only ends a test that hangs.
const patience = time.Minute

// RunJob runs background jobs one after another, each until it has no more work, and fails
// the test if one fails. A run starts after the call, and never overlaps a periodic run.
// The engine's jobs are named in engine/jobs.go. For a server, pass its App.Engine, which
// also knows the server's jobs.
//
// A test that a job runs by itself, or is woken by a change, must poll instead.
func RunJob(t testing.TB, e *engine.Engine, names ...string) {
	t.Helper()
	for _, name := range names {
		if err := TryJob(t, e, name); err != nil {
			t.Fatalf("the job %q should succeed: %v", name, err)
		}
	}
}

// TryJob is like RunJob, but returns the job's error. That is background.ErrNotLeader or
// background.ErrNotReady if the job may not run now. An unknown name still fails the test.
func TryJob(t testing.TB, e *engine.Engine, name string) error {
	t.Helper()
	err := runNow(t, e, name)
	if !errors.Is(err, background.ErrNotReady) {
		return err
	}
	// The jobs that delete wait for this one after a start, and after a step of the clock.
	if err := runNow(t, e, "clock checkpoint"); err != nil {
		return err
	}
	return runNow(t, e, name)
}

func runNow(t testing.TB, e *engine.Engine, name string) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	err := engineparts.Of(e).Background.Runner.RunNow(ctx, name)
	if errors.Is(err, background.ErrUnknownJob) {
		t.Fatal(err)
	}
	if ctx.Err() != nil {
		t.Fatalf("the job %q should end, on an engine that is running: %v", name, err)
	}
	return err
}

// WaitRecorded waits until the store has the outcome of every attempt that the engine has
// started. That includes each request that a receiver has seen, so no receiver may be
// holding back a response. It does not wait for queued deliveries or for other nodes.
func WaitRecorded(t testing.TB, e *engine.Engine) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	if err := engineparts.Of(e).WaitRecorded(ctx); err != nil {
		t.Fatalf("the attempts made so far should be recorded: %v", err)
	}
}
