package storage

import (
	"context"

	"github.com/surehook/surehook"
)

// Deletion is a store that can remove events without a trace.
type Deletion interface {
	// DeleteEvents is one step of surehook.Erasing.Erase for a whole tenant. It also removes the
	// events' rows, deliveries, attempts and dead letters, and the tenant's events in the outbox.
	// An event with a delivery that a node holds is only erased.
	DeleteEvents(ctx context.Context, sel surehook.Erasure, a *surehook.AuditEntry) (surehook.Erased, error)
	// EraseRemains erases what a tenant's deleted endpoints and revoked keys have left in the store.
	EraseRemains(ctx context.Context, tenant string) error
	// ExpireResponses deletes some idempotency keys that have expired, with their saved
	// responses. It reports whether more may remain.
	ExpireResponses(ctx context.Context) (more bool, err error)
}
