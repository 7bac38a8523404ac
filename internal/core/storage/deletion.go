package storage

import (
	"context"

	"github.com/surehook/surehook"
)

// ErasedByIdentity is the details of an erasure's audit entry whose target is an identity.
const ErasedByIdentity = `{"by":"identity"}`

// Deletion removes events without a trace.
type Deletion interface {
	// DeleteEvents is one step of Eraser.Erase for a whole tenant. It also removes the
	// events' rows, deliveries, attempts and dead letters, and the tenant's events in the outbox.
	// An event with a delivery that a node holds is only erased.
	DeleteEvents(ctx context.Context, sel Erasure, a *surehook.AuditEntry) (Erased, error)
	// EraseRemains erases what a tenant's deleted endpoints and revoked keys have left in the store,
	// and the identities that its audit entries name.
	EraseRemains(ctx context.Context, tenant string) error
	// DeleteOwners deletes the sequence counters of a tenant's owners, which then start at 1 again.
	DeleteOwners(ctx context.Context, tenant string) error
	// HasData reports whether a tenant has an event that is not erased, or one in the outbox.
	HasData(ctx context.Context, tenant string) (bool, error)
	// TenantOfIdentity returns one of the tenants that have an event with an identity. It returns ""
	// if there is none, or if an event without a tenant has the identity. It may read every event.
	TenantOfIdentity(ctx context.Context, identity string) (string, error)
	// ExpireResponses deletes some idempotency keys that have expired, with their saved
	// responses. It reports whether more may remain.
	ExpireResponses(ctx context.Context) (more bool, err error)
}
