package source

import "context"

// Flush stores the changed statuses of a tracker that was not started.
func (t *Tracker) Flush(ctx context.Context) error { return t.flush(ctx, false) }
