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
