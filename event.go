package surehook

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"time"
)

// MaxScheduleAhead is how far in the future Event.DeliverAt may be.
const MaxScheduleAhead = 30 * 24 * time.Hour

// ScheduleStatus says why an event is not being delivered. It is empty for all other events.
type ScheduleStatus string

// The schedule statuses.
const (
	Scheduled ScheduleStatus = "scheduled" // its time has not come
	Canceled  ScheduleStatus = "canceled"
)

// ScheduleStatus returns the event's status at a time.
func (e *Event) ScheduleStatus(now time.Time) ScheduleStatus {
	switch {
	case !e.CanceledAt.IsZero():
		return Canceled
	case e.DeliverAt.After(now):
		return Scheduled
	}
	return ""
}

// DueAt returns when a delivery of the event is due if it is queued at the given time.
func (e *Event) DueAt(queued time.Time) time.Time {
	if e.DeliverAt.After(queued) {
		return e.DeliverAt
	}
	return queued
}

// Start returns the time from which retention and age limits count: when the event
// was accepted, or DeliverAt if that is later.
func (e *Event) Start() time.Time { return e.DueAt(e.CreatedAt) }

// Size returns the bytes of the event's data and headers, which count against memory limits.
func (e *Event) Size() int {
	size := len(e.Data) + len(e.TraceState)
	if len(e.Headers) == 0 {
		return size
	}
	for name, value := range e.Headers {
		size += len(name) + len(value)
	}
	return size
}

// Message holds what an event has in addition if it was published through the Svix API.
// A stored event whose Message had only zero values is read back with nil.
type Message struct {
	UID            string   `json:"uid,omitempty"` // a second ID, unique within the tenant
	Tags           []string `json:"tags,omitempty"`
	ContentType    string   `json:"content_type,omitempty"`
	RetentionHours int      `json:"retention_hours,omitempty"` // when the payload is erased; 0: as long as the event
	Raw            bool     `json:"raw,omitempty"`             // Data is a JSON string that holds the payload
	Padded         bool     `json:"padded,omitempty"`          // Data has a leading space, because the payload looks like a stored CloudEvent
	Directed       bool     `json:"directed,omitempty"`        // queued for Endpoints instead of the subscribers
	Example        bool     `json:"example,omitempty"`         // sent to try an endpoint, and so not counted as usage

	OriginalTime time.Time `json:"original_time,omitzero"` // of an imported message

	// These are used when publishing, and are not read back.
	RequestKey string  `json:"-"` // unique hash of an idempotency key; has no spaces
	Endpoints  []int64 `json:"-"`
}

// The values of Replay.Status for background tasks of the Svix API.
const (
	TaskRecover       = "endpoint.recover"          // resend what failed and never succeeded
	TaskReplayMissing = "endpoint.replay"           // send what neither succeeded nor is pending
	TaskBulkReplay    = "endpoint.bulk-replay"      // resend whatever matches
	TaskPurge         = "application.purge_content" // erase payloads; has no endpoint
)

// MessageFilter selects a tenant's events. Other zero fields match everything.
type MessageFilter struct {
	Tenant      string   `json:"tenant"`
	Partner     string   `json:"partner,omitempty"`
	Types       []string `json:"types,omitempty"`
	Channel     string   `json:"channel,omitempty"`
	Tag         string   `json:"tag,omitempty"`
	Status      *int     `json:"status,omitempty"`       // of a delivery or an attempt, in Svix's numbering
	StatusClass *int     `json:"status_class,omitempty"` // of the latest response: 0, 100, ... 500

	SubscribedOnly bool `json:"subscribed_only,omitempty"` // a task skips what its endpoint no longer subscribes to
}

// EventTypeAttributes organize an event type in the catalog. They do not affect delivery.
type EventTypeAttributes struct {
	Archived     bool                       `json:"archived"` // no longer offered to tenants
	Deprecated   bool                       `json:"deprecated"`
	Group        string                     `json:"group,omitempty"`
	FeatureFlags []string                   `json:"feature_flags,omitempty"` // shown only to app tokens with one of these
	Schemas      map[string]json.RawMessage `json:"schemas,omitzero"`        // by version; EventType.Schema is version 1

	Tags     []string                   `json:"tags,omitempty"`
	Examples map[string]json.RawMessage `json:"examples,omitempty"` // in addition to EventType.Example, by name
	Managed  bool                       `json:"managed,omitempty"`  // created by surehook apply, which may prune it

	ExampleHeaders map[string]string `json:"example_headers,omitempty"` // the event headers of a test that gives none
}

// ContentHash tells whether two events with the same id are the same event. It
// covers what the caller says, not when it was said.
func (e *Event) ContentHash() [16]byte {
	if e.Given != [16]byte{} {
		return e.Given
	}
	h := sha256.New()
	var n [8]byte
	part := func(b []byte) {
		binary.LittleEndian.PutUint64(n[:], uint64(len(b)))
		h.Write(n[:])
		h.Write(b)
	}
	for _, s := range []string{e.Type, e.Tenant, e.Identity, e.Owner, e.About} {
		part([]byte(s))
	}
	for _, s := range e.Subjects {
		part([]byte(s))
	}
	part(e.Data)
	for _, id := range e.WebhookIDs {
		part([]byte(id))
	}
	var sum [sha256.Size]byte
	return [16]byte(h.Sum(sum[:0]))
}
