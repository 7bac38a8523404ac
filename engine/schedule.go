package engine

import (
	"context"

	"github.com/surehook/surehook"
)

// CancelEvent cancels a tenant's scheduled event, and returns it without its data. The
// tenant of a platform event is "". Canceling it again changes nothing. The error has the code
// Conflict if the event was not scheduled or its time has come; otherwise it is never delivered.
func (e *Engine) CancelEvent(ctx context.Context, tenant, id string, by Actor) (*surehook.Event, error) {
	return e.publisher.CancelEvent(ctx, tenant, id, by)
}
