package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// Guarded calls the methods of Store that can end or delete deliveries, or exceed a
// limit, and requires the rules that make those calls safe. Product code calls these methods only
// through Guarded, which archtest checks. See docs/adr/0020-storage-invariants.md.
//
// The public methods cannot gain parameters, and a program's wrapper around the store must
// still see each call. The rules therefore travel in the call's context, where a built-in
// store reads them. A custom store ignores them.
type Guarded struct {
	GuardedQueue
	store Store
}

// Guard returns the adapter for a store, which may be wrapped.
func Guard(store Store) Guarded {
	return Guarded{GuardedQueue: GuardQueue(store), store: store}
}

// GuardedQueue is the part of Guarded that needs only a Queue.
type GuardedQueue struct{ queue Queue }

// GuardQueue is Guard for a caller that has only a queue.
func GuardQueue(queue Queue) GuardedQueue { return GuardedQueue{queue} }

// The context keys of the rules.
type (
	expiryKey        struct{}
	originKey        struct{}
	failureLimitsKey struct{}
	deadTypesKey     struct{}
	endpointLimitKey struct{}
)

// Prune is Retention.Prune. expiry decides which pending deliveries keep their events.
func (g Guarded) Prune(ctx context.Context, before time.Time, limit int, expiry Expiry) (events int64, more bool, err error) {
	return g.store.Prune(context.WithValue(ctx, expiryKey{}, expiry), before, limit)
}

// PruneTenant is Prune for one tenant's events.
func (g Guarded) PruneTenant(ctx context.Context, tenant string, before time.Time, limit int, expiry Expiry) (events int64, more bool, err error) {
	return g.store.PruneTenant(context.WithValue(ctx, expiryKey{}, expiry), tenant, before, limit)
}

// AdvanceReplay is Replays.AdvanceReplay. It does nothing unless the job is still at
// the origin from which the step was computed.
func (g Guarded) AdvanceReplay(ctx context.Context, job *surehook.Replay, events []int64, from StepOrigin) error {
	return g.store.AdvanceReplay(context.WithValue(ctx, originKey{}, from), job, events)
}

// EndReplay ends a job as the result of a step. It does nothing unless the job is still at
// the origin from which the step was computed.
func (g Guarded) EndReplay(ctx context.Context, id string, state surehook.ReplayState, reason string, from StepOrigin) error {
	return g.store.EndReplay(context.WithValue(ctx, originKey{}, from), id, state, reason, nil)
}

// AbortReplay ends a job wherever its cursor is, for example because a user has canceled it.
func (g Guarded) AbortReplay(ctx context.Context, id string, state surehook.ReplayState, reason string, audit *surehook.AuditEntry) error {
	return g.store.EndReplay(ctx, id, state, reason, audit)
}

// UpdateEndpoint is Endpoints.UpdateEndpoint. It fails with LimitReached if the
// endpoint CountsAgain, and its scope is full.
func (g Guarded) UpdateEndpoint(ctx context.Context, id string, change func(*surehook.Endpoint) error, audit *surehook.AuditEntry, limit EndpointLimit) (*surehook.Endpoint, error) {
	return g.store.UpdateEndpoint(context.WithValue(ctx, endpointLimitKey{}, limit), id, change, audit)
}

// Record is Queue.Record. For each endpoint key, limits has the most time that the
// batch may add to the period for which the endpoint counts as failing. It needs an entry
// for each endpoint with a failed attempt, because an endpoint without one has no limit.
func (g GuardedQueue) Record(ctx context.Context, outcomes []Outcome, rules map[int64]HealthRule, limits map[int64]time.Duration) (Recorded, error) {
	if len(limits) > 0 { // saves an allocation for a batch of successes
		ctx = context.WithValue(ctx, failureLimitsKey{}, limits)
	}
	return g.queue.Record(ctx, outcomes, rules)
}

// RecordPulled records outcomes at pull endpoints. It passes no health rule, so it disables none.
func (g GuardedQueue) RecordPulled(ctx context.Context, outcomes []Outcome) error {
	_, err := g.queue.Record(ctx, outcomes, nil)
	return err
}

// Counting says how End and Expire count the deliveries that they end.
type Counting int

// The ways to count.
const (
	CountTotal  Counting = iota
	CountByType          // also by event type, which takes another query
)

// Ended counts the deliveries that a call ended without an attempt.
type Ended struct {
	Total int
	// ByType is nil without CountByType. Deliveries whose event type is unknown, which in a
	// custom store is all of them, are counted under the empty type.
	ByType map[string]int
}

// End is Queue.End.
func (g GuardedQueue) End(ctx context.Context, endpoint int64, code surehook.Code, dueOnly, deadLetters bool, limit int, counting Counting) (Ended, error) {
	return counting.count(ctx, func(ctx context.Context) (int, error) {
		return g.queue.EndDeliveries(ctx, endpoint, code, dueOnly, deadLetters, limit)
	})
}

// Expire is Queue.Expire.
func (g GuardedQueue) Expire(ctx context.Context, endpoint int64, w Window, after QueuePosition, limit int, counting Counting) (ended Ended, next QueuePosition, err error) {
	ended, err = counting.count(ctx, func(ctx context.Context) (total int, err error) {
		total, next, err = g.queue.ExpireDeliveries(ctx, endpoint, w, after, limit)
		return total, err
	})
	return ended, next, err
}

// count runs a store call that returns the number of deliveries that it ended.
func (c Counting) count(ctx context.Context, end func(context.Context) (int, error)) (Ended, error) {
	if c == CountTotal {
		total, err := end(ctx)
		return Ended{Total: total}, err
	}
	byType := map[string]int{}
	total, err := end(context.WithValue(ctx, deadTypesKey{}, byType))
	unknown := total
	for _, n := range byType {
		unknown -= n
	}
	if unknown > 0 {
		byType[""] = unknown
	}
	return Ended{Total: total, ByType: byType}, err
}

// ExpiryOf returns the Expiry of a call of Prune or PruneTenant, for a built-in store.
func ExpiryOf(ctx context.Context) Expiry {
	e, _ := ctx.Value(expiryKey{}).(Expiry)
	return e
}

// AtOrigin reports whether a built-in store may apply a call of AdvanceReplay or EndReplay to
// a job in its current state: the call has that origin, or none.
func AtOrigin(ctx context.Context, current StepOrigin) bool {
	origin, conditional := ctx.Value(originKey{}).(StepOrigin)
	return !conditional || origin == current
}

// EndpointLimitOf returns the limit of a call of UpdateEndpoint, for a built-in store.
func EndpointLimitOf(ctx context.Context) EndpointLimit {
	if limit, ok := ctx.Value(endpointLimitKey{}).(EndpointLimit); ok {
		return limit
	}
	return NoEndpointLimit
}

// FailureLimits returns the limits of a call of Record, for a built-in store.
func FailureLimits(ctx context.Context) map[int64]time.Duration {
	limits, _ := ctx.Value(failureLimitsKey{}).(map[int64]time.Duration)
	return limits
}

// DeadTypes returns the map to which a built-in store's End or Expire adds the deliveries that
// it has ended, by event type. It returns nil if the caller does not need them.
func DeadTypes(ctx context.Context) map[string]int {
	byType, _ := ctx.Value(deadTypesKey{}).(map[string]int)
	return byType
}
