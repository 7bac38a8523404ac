package storage

import (
	"context"

	"github.com/surehook/surehook"
)

// Eraser removes the content of events, and keeps the record that they existed and were delivered.
type Eraser interface {
	// Erase examines up to limit selected events, and clears their data and the receivers' responses.
	// Their unclaimed deliveries become dead letters with surehook.EventUnavailable. A claimed
	// delivery stays with its node, which learns of the erasure from Watch or ErasureCount.
	Erase(ctx context.Context, sel Erasure, limit int, a *surehook.AuditEntry) (Erased, error)
	// EraseRefused deletes up to limit selected events that the outbox holds because they are refused,
	// which Erase may never find. ids, unless empty, narrows the selection. It returns the IDs
	// of the deleted events, and writes the audit entry only if there were any.
	EraseRefused(ctx context.Context, sel Erasure, ids []string, limit int, a *surehook.AuditEntry) ([]string, error)
	// UnroutedErasures counts the selected events that await their fan-out, and so cannot be erased yet.
	// ids, unless empty, narrows the selection. before is 0, or the last of an earlier call.
	UnroutedErasures(ctx context.Context, sel Erasure, ids []string, before int64) (n int, last int64, err error)
	// ErasedAmong returns those of the events that are erased or deleted.
	ErasedAmong(ctx context.Context, events []int64) ([]int64, error)
	// ErasureCount increases when another node may have erased an event.
	ErasureCount(ctx context.Context) (int64, error)
	// Scrub clears the traces of erased data from the store's files, as far as the
	// database allows. It fails with Unavailable if other work prevents that.
	Scrub(ctx context.Context) error
}

// Erasure selects the events with Keys. Without Keys, it selects the events above After of a tenant, or
// of one of its identities. An empty Tenant selects events without a tenant, and requires an Identity.
type Erasure struct {
	Keys             []int64
	Tenant, Identity string
	After            int64
}

// Erased is the result of one step of an erasure.
type Erased struct {
	Events     int   // whose data was cleared
	Deliveries int   // that were ended
	Next       int64 // the After of the next step, or 0 if this was the last
}
