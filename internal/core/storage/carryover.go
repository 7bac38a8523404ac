package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// PeriodsSetting has the retention periods in nanoseconds, as a JSON object by flag. Zero means forever, and a missing period is unknown.
const PeriodsSetting = "retention_periods"

// CarryOver brings a restored store up to date from the store that it replaces. See docs/adr/0054-pause-and-restore.md.
type CarryOver interface {
	// CarryFrom fails unless this store is paused, and both are the same store at different times.
	// No node may run on this store until the work is done. It only reads source.
	CarryFrom(ctx context.Context, source CarryOver, opt CarryOptions) (Carrier, error)
}

// CarryOptions configures a Carrier.
type CarryOptions struct {
	DryRun bool // count, and change nothing
	// Progress receives the number of the source's events that a step has examined so far.
	Progress func(examined int)
}

// Carrier has the steps of a carry-over. Each does only what is left to do, so it can be repeated.
type Carrier interface {
	// LastChange returns the time of the source's newest event or audit entry.
	LastChange() time.Time
	// Periods raises each retention period to the source's. A shorter one may be the reason for the restore.
	Periods(ctx context.Context) error
	// Revocations revokes API keys, even the last admin key, and ends sessions, portal links and app tokens.
	Revocations(ctx context.Context) (keys, sessions int, err error)
	// Erasures returns the number of events that it has erased.
	Erasures(ctx context.Context) (int, error)
	// Cancellations returns the number of deliveries that it has canceled.
	Cancellations(ctx context.Context) (int, error)
	// ReleaseUIDs removes the uids of a new endpoint and of its new tenant, which may be nil, from their former holders.
	ReleaseUIDs(ctx context.Context, ep *surehook.Endpoint, tenant *surehook.Tenant) error
	// Events copies the events that this store lacks, and the pending deliveries to the endpoints that it has.
	// Without all, it copies only those that this store has enqueued, and would otherwise send even if they were withdrawn.
	Events(ctx context.Context, all bool) (CarriedEvents, error)
	// Changes returns the source's audit entries that this store lacks, oldest first.
	Changes(ctx context.Context) ([]surehook.AuditEntry, error)
	// Audit records the carry-over. After a complete one, CarryFrom refuses the same source in any later pause.
	Audit(ctx context.Context, a *surehook.AuditEntry, complete bool) error
}

// CarriedEvents is the result of Carrier.Events.
type CarriedEvents struct {
	Events  int
	Pending int // deliveries
	// Newer counts the other events that this store has accepted since the restore.
	Newer int
	// Existing counts the events that were left out because they have been published again since the restore.
	Existing int
	// Refused has the events that conflict with others in this store, without their data.
	Refused []*surehook.Event
}
