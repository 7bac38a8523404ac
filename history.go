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

// Retention removes what is old.
type Retention interface {
	// Prune removes, in one bounded step, some of the events that were accepted
	// before a time, oldest first, with their ids, attempts and dead letters: about
	// limit of them, or a whole day where a store keeps days apart. What is still
	// to be delivered of them ends as event_unavailable; an event that is being
	// delivered right now stays until that is over. more: another step would find
	// something to do. A scheduled event counts as accepted at its DeliverAt.
	//
	// Events of tenants with EventsDays are left alone, for as long as those say: a
	// day that holds some is not removed as a whole, and its others go one by one.
	//
	// An event of the outbox that the store has refused since before that time goes
	// as well; the audit log tells of it. Others there stay: they are no events yet.
	Prune(ctx context.Context, before time.Time, limit int) (events int64, more bool, err error)
	// PruneTenant does the same with one tenant's events, at most limit of them.
	PruneTenant(ctx context.Context, tenant string, before time.Time, limit int) (events int64, more bool, err error)
}
