package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// Sentinels stores sentinels, and the events that they have taken.
//
// Append decides for each target with a SentinelMatch whether the sentinel takes the event. It does
// so by SentinelMatch.Apply, with the sentinel's row in the same transaction and the database's clock.
// The endpoint must be enabled, and must not have taken an event with the same tenant and ID. The store
// remembers at least the last 1,000 such events, and all whose delivery is pending.
type Sentinels interface {
	// AddMatches creates the deliveries of a stored event as Append would, for targets that all have
	// a SentinelMatch. Repeating it changes nothing.
	AddMatches(ctx context.Context, ev *surehook.Event, targets []Target) (Appended, error)
	// EndSentinels takes one bounded step. It expires sentinels whose time is over, disables their endpoints
	// with ReasonExpired, shows ended sentinels to other nodes, and queues their watches for cancellation.
	EndSentinels(ctx context.Context, limit int) (ended int, more bool, err error)
	// ReapSentinels deletes up to limit sentinels that ended that long ago, and have no
	// pending deliveries. It writes a copy of the audit entry for each.
	ReapSentinels(ctx context.Context, ended time.Duration, limit int, a *surehook.AuditEntry) (reaped int, more bool, err error)
	// TrimSentinel turns up to limit of a sentinel's oldest unclaimed deliveries into dead letters with
	// surehook.SentinelFull, until keep are left.
	TrimSentinel(ctx context.Context, endpoint int64, keep, limit int) (ended int, more bool, err error)
	// SentinelDeliveries summarizes sentinels' deliveries by endpoint, and omits sentinels that never had any.
	SentinelDeliveries(ctx context.Context, endpoints []int64) (map[int64]SentinelDelivery, error)

	// PlanWatch queues a watch for cancellation after wait, unless a sentinel with the returned Plan is
	// stored by then. Call it before creating the watch, so that a crash cannot leave one behind.
	PlanWatch(ctx context.Context, provider, watch string, wait time.Duration) (plan int64, err error)
	// DueCancels lists the watches whose cancellation is due.
	DueCancels(ctx context.Context, limit int) ([]WatchCancel, error)
	// CompleteCancel removes a watch from that queue.
	CompleteCancel(ctx context.Context, key int64) error
	// DeferCancel delays a cancellation that has failed.
	DeferCancel(ctx context.Context, c WatchCancel, wait time.Duration) error
}

// SentinelDelivery summarizes a sentinel's deliveries.
type SentinelDelivery struct {
	Pending int64
	Dead    int64             // dead letters
	Any     bool              // it has had a delivery
	Last    *surehook.Attempt // the latest, or nil
}

// WatchCancel is a provider's watch that must be canceled, because its sentinel has ended or was never stored.
type WatchCancel struct {
	Key      int64
	Provider string
	Watch    string
	Tries    int // that have failed
}
