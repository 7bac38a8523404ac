package surehook

import (
	"context"
	"time"
)

// Header is one HTTP header field.
type Header struct{ Name, Value string }

// SentRequest is the request of an attempt. The signature, the values of custom headers
// except Content-Type, and credentials in the URL are replaced with "[hidden]".
type SentRequest struct {
	URL       string
	Headers   []Header // in the order sent, without Host and Content-Length
	Body      []byte   // nil if the event was erased or the exact bytes cannot be reproduced
	EventType string   // differs from the stored event's type only for a test
	Method    string

	// BatchSize is the number of events in a batch, and 0 for another request. The Body of
	// a batch has only the attempt's event. SingleID is the webhook-id of that Body.
	BatchSize int
	SingleID  string

	// Destination is set if the request carried a message to an AWS service. Body is then
	// the message's body, and Headers has the values that traveled beside it.
	Destination DestinationType

	// Incomplete is set if a request transform added to the request, and URL and Headers
	// lack those values. They are not stored, but computed again from the event.
	Incomplete bool
}

// Retention deletes old events.
type Retention interface {
	// Prune deletes some of the events that were accepted before a time, oldest first, with their IDs,
	// attempts and dead letters. One call deletes about limit events, or a whole day if the store
	// partitions by day. more reports whether another call would find work.
	//
	// Pending deliveries of these events end with event_unavailable. An event with a delivery in flight
	// stays until that attempt ends. A scheduled event counts as accepted at its DeliverAt.
	//
	// Events of a tenant with EventsDays are kept for that many days instead. A day that has such events
	// is not dropped as a whole; its other events are deleted one by one.
	//
	// Prune also deletes an outbox row that the store has been refusing since before that time, and
	// records this in the audit log. Other outbox rows stay, because they are not events yet.
	Prune(ctx context.Context, before time.Time, limit int) (events int64, more bool, err error)
	// PruneTenant is Prune for one tenant. It deletes at most limit events.
	PruneTenant(ctx context.Context, tenant string, before time.Time, limit int) (events int64, more bool, err error)
}
