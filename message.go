package surehook

import "time"

// Message holds what an event has in addition if it was published through the Svix API.
// A stored event whose Message had only zero values is read back with nil.
type Message struct {
	UID            string   `json:"uid,omitempty"` // a second ID, unique within the tenant
	Tags           []string `json:"tags,omitempty"`
	ContentType    string   `json:"content_type,omitempty"`
	RetentionHours int      `json:"retention_hours,omitempty"` // how long the Svix API offers the payload; 0: as long as the event
	Raw            bool     `json:"raw,omitempty"`             // Data is a JSON string that holds the payload
	Padded         bool     `json:"padded,omitempty"`          // Data has a leading space, because the payload looks like a stored CloudEvent
	Directed       bool     `json:"directed,omitempty"`        // queued for Endpoints instead of the subscribers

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
