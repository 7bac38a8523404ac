package source

import (
	"context"
	"time"
)

// Flush stores the changed statuses of a tracker that was not started.
func (t *Tracker) Flush(ctx context.Context) error { return t.flush(ctx, false) }

// Heartbeat stores all statuses of a tracker that was not started.
func (t *Tracker) Heartbeat(ctx context.Context) error { return t.flush(ctx, true) }

// Watch looks for unread outbox tables once, as if the process's clock showed now.
func (t *Tracker) Watch(ctx context.Context, now time.Time) error { return t.watch(ctx, now) }
