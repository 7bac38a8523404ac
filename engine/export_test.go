package engine

import (
	"context"
	"fmt"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

// SetMonotonic replaces the monotonic clock, so that moving Options.Now is not taken for a step.
func (o *Options) SetMonotonic(now func() time.Time) { o.monotonic = now }

// SaveCheckpoint makes a store look as if a node with a trusted clock had run until a time.
func SaveCheckpoint(ctx context.Context, store storage.Store, at time.Time) error {
	_, err := store.PutSetting(ctx, "clock_checkpoint", fmt.Appendf(nil, `{"at":%q}`, at.Format(time.RFC3339Nano)), true)
	return err
}

// StopBackground does the first part of Stop, without a deadline.
func (e *Engine) StopBackground() {
	e.gate.Cancel()
	e.gate.Wait()
}

// WakeRetention runs the jobs that a test cannot wait a minute or an hour for.
func (e *Engine) WakeRetention() {
	e.jobs.checkpoint.Wake()
	e.jobs.events.Wake()
	e.jobs.tenants.Wake()
}
