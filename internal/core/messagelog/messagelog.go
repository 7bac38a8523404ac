// Package messagelog defines how the Svix API reads events and attempts.
package messagelog

import (
	"encoding/json"
	"time"

	"github.com/surehook/surehook"
)

// The statuses of a delivery, in Svix's numbering. An attempt has Success or Fail.
const (
	NotQueued = iota - 1
	Success
	Pending // no attempt was made yet
	Fail
	Sending // a retry is waiting
	Canceled
)

// Expunged replaces the body of a response that was deleted.
const Expunged = "EXPUNGED"

// Search selects one page of messages or attempts, in key order.
type Search struct {
	surehook.MessageFilter
	Endpoint      int64
	Event         int64     // for attempts; required unless Endpoint is set
	OwnEvents     bool      // include tests and other events that Surehook created
	Unqueued      bool      // include messages without a delivery to Endpoint
	HideScheduled bool      // leave out scheduled and canceled messages
	After, Before time.Time // exclusive; zero: no bound
	Cursor        int64     // continue beyond this key; 0: from the start
	LastKey       int64     // for messages, the highest key; 0: no bound
	Ascending     bool
	Limit         int
	ScanLimit     int // rows to examine at most
}

// Page is the result of a search.
type Page[T any] struct {
	Rows []*T
	// Resume is the last row examined, matching or not, if the search stopped at ScanLimit
	// or ran out of time.
	Resume *T
}

// Message is an event without its data, and its delivery to the search's endpoint.
type Message struct {
	surehook.Event
	Status      int
	NextAttempt time.Time
}

// Attempt is an attempt with its event, which has no data.
type Attempt struct {
	surehook.Attempt
	Event *surehook.Event
}

// ErrKeyTaken refuses an event because another one holds one of its Keys.
var ErrKeyTaken error = surehook.Errorf(surehook.Conflict, "a message with this eventId already exists")

// UIDKey returns the key that makes a message's UID unique.
func UIDKey(tenant, uid string) string { return tenant + " " + uid }

// Keys lists an event's unique keys other than its ID.
func Keys(e *surehook.Event) (keys []string) {
	if e.Message != nil && e.Message.RequestKey != "" {
		keys = append(keys, e.Message.RequestKey)
	}
	if e.Message != nil && e.Message.UID != "" {
		keys = append(keys, UIDKey(e.Tenant, e.Message.UID))
	}
	return keys
}

// Payload returns the bytes that were published.
func Payload(e *surehook.Event) []byte {
	switch m := e.Message; {
	case m == nil || len(e.Data) == 0:
		return e.Content()
	case m.Padded:
		return e.Data[1:]
	case m.Raw:
		var text string
		if json.Unmarshal(e.Data, &text) == nil {
			return []byte(text)
		}
	}
	return e.Data
}

// Expired reports whether a payload was erased or is past its own retention period.
func Expired(e *surehook.Event, now time.Time) bool {
	m := e.Message
	return e.Erased || m != nil && m.RetentionHours > 0 && now.Sub(e.DueAt(e.OccurredAt)) >= time.Duration(m.RetentionHours)*time.Hour
}
