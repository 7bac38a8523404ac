package row

import (
	"crypto/sha256"
	"fmt"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// maxKeptPrefix leaves room for the suffix of a kept event's ID within 200 characters.
const maxKeptPrefix = 160

// Kept returns the append that keeps an outbox event whose ID another event has taken. The new
// ID depends only on the old one and the content, so a repeated event is kept once. The store
// gives the event no sequence number, and ends its deliveries in the same transaction.
func Kept(a *storage.Append) *storage.Append {
	e := *a.Event
	content := e.ContentHash()
	sum := sha256.Sum256(append(content[:], e.ID...))
	e.ID = fmt.Sprintf("%s_conflict_%x", e.ID[:min(len(e.ID), maxKeptPrefix)], sum[:8])
	kept := *a
	kept.Event = &e
	kept.Targets = nil
	for _, endpoint := range a.Failed {
		kept.Targets = append(kept.Targets, storage.Target{EndpointKey: endpoint})
	}
	for _, t := range a.Targets {
		if !t.Match.Unwanted {
			kept.Targets = append(kept.Targets, storage.Target{EndpointKey: t.EndpointKey})
		}
	}
	return &kept
}

// KeptDeliveries returns the pending rows of a kept event that was stored with a key.
func KeptDeliveries(kept *storage.Append, key int64) []storage.Delivery {
	rows := make([]storage.Delivery, len(kept.Targets))
	for i, t := range kept.Targets {
		rows[i] = storage.Delivery{EventKey: key, EndpointKey: t.EndpointKey, FirstAttempt: 1}
	}
	return rows
}

// FailedDeliveries returns the rows for Append.Failed of an event that was stored with a key.
func FailedDeliveries(a *storage.Append, key int64) []storage.Delivery {
	rows := make([]storage.Delivery, len(a.Failed))
	for i, endpoint := range a.Failed {
		rows[i] = storage.Delivery{EventKey: key, EndpointKey: endpoint, FirstAttempt: 1}
	}
	return rows
}

// KeptError is the result of an append whose event was kept with a number of new dead letters.
func KeptError(kept *storage.Append, deadLetters int) error {
	return surehook.Errorf(surehook.Conflict, "an event with this ID already exists with different content").
		WithCause(&storage.KeptError{ID: kept.Event.ID, DeadLetters: deadLetters})
}

// RefusedEvent is the audit entry of an outbox event whose ID another event has taken.
func RefusedEvent(id string, kept *surehook.Event) *surehook.AuditEntry {
	return &surehook.AuditEntry{Actor: "system", Action: "event.refused", Target: id, Tenant: kept.Tenant,
		Details: fmt.Sprintf(`{"reason":"an event with this id and other content exists","kept_as":%q}`, kept.ID)}
}

// GivenUpEvent is what the audit log says of an event in the outbox that the store
// refused for as long as events are kept.
func GivenUpEvent(tenant, id string, times int) *surehook.AuditEntry {
	return &surehook.AuditEntry{Actor: "system", Action: "event.refused", Target: id, Tenant: tenant,
		Details: fmt.Sprintf(`{"reason":"the store refused it until its retention was over","times":%d}`, times)}
}
