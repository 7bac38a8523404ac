package storetest

import (
	"context"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// ClaimOldest claims an endpoint's oldest due deliveries, whatever their class.
func ClaimOldest(ctx context.Context, q storage.Queue, endpoint int64, limit, maxBytes int) (storage.Claim, error) {
	claims, err := q.Claim(ctx, storage.ClaimRequest{Endpoint: endpoint, Crashes: storage.DefaultCrashPolicy,
		Selections: []storage.ClaimSelection{{Class: storage.AnyClass, Limit: limit, MaxBytes: maxBytes}}})
	if err != nil {
		return storage.Claim{}, err
	}
	return claims[0], nil
}

// PutEventType saves one event type.
func PutEventType(ctx context.Context, c storage.EventTypeCatalog, t *surehook.EventType, a *surehook.AuditEntry) error {
	return c.WriteEventTypes(ctx, []storage.EventTypeWrite{{Type: t, Audit: a}})
}

// DeleteEventType deletes one event type.
func DeleteEventType(ctx context.Context, c storage.EventTypeCatalog, name string, a *surehook.AuditEntry) error {
	return c.WriteEventTypes(ctx, []storage.EventTypeWrite{{Type: &surehook.EventType{Name: name}, Delete: true, Audit: a}})
}

// PruneCounts unpacks the result of Prune or PruneTenant.
func PruneCounts(pruned storage.Pruned, err error) (events int64, more bool, _ error) {
	return pruned.Events, pruned.More, err
}

func endedTotal(ended storage.Ended, err error) (int, error) { return ended.Total, err }

func expiredTotal(ended storage.Ended, next storage.QueuePosition, err error) (int, storage.QueuePosition, error) {
	return ended.Total, next, err
}

// FirstStep returns a step that takes a new replay job to a cursor.
func FirstStep(q storage.Queue, job string, cursor int64, events ...int64) storage.ReplayStep {
	return storage.ReplayStep{ID: job, From: storage.StepOrigin{Generation: q.Lease().Generation}, Cursor: cursor, Events: events}
}

// noEffects is the result of recording outcomes that change nothing.
func noEffects(outcomes int) storage.Recorded {
	return storage.Recorded{Effects: make([]storage.Effect, outcomes)}
}

// result is the value and the error of a call.
type result[T any] struct {
	value T
	err   error
}

// of captures a call's results, so that one expression can check and use them: of(call()).in(e).
func of[T any](value T, err error) result[T] { return result[T]{value, err} }

// in fails the test if the call has failed, and returns its value.
func (r result[T]) in(e *env) T {
	e.Helper()
	e.ok(r.err)
	return r.value
}

func each[T, V any](items []T, f func(T) V) (values []V) {
	for _, item := range items {
		values = append(values, f(item))
	}
	return values
}

func endpointIDs(eps []*surehook.Endpoint) []string {
	return each(eps, func(ep *surehook.Endpoint) string { return ep.ID })
}

func tenantIDs(tenants []*surehook.Tenant) []string {
	return each(tenants, func(t *surehook.Tenant) string { return t.ID })
}

// endpointOf creates a tenant's endpoint. uid may be empty.
func (e *env) endpointOf(tenant, uid string) *surehook.Endpoint {
	e.Helper()
	return e.endpoint(func(ep *surehook.Endpoint) { ep.Tenant, ep.UID = tenant, uid })
}

// actions returns the audit log's actions at a target, newest first.
func (e *env) actions(target string) []string {
	e.Helper()
	return each(of(e.s.AuditOf(e.ctx, target, surehook.Page{Limit: 100})).in(e), func(a surehook.AuditEntry) string { return a.Action })
}
