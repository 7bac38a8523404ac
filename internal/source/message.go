package source

import (
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/surehook/surehook/internal/core/storage"
)

// Message is everything about a broker's message or a webhook that determines its event.
type Message struct {
	Envelope
	Body []byte
}

// Envelope is a Message without its body.
type Envelope struct {
	Identity         string    // the same for every delivery; empty if the broker has none
	ProducerIdentity bool      // the producer chose Identity, and may have used it twice
	Time             time.Time // optional; it starts the event ID
	Block            string    // optional, and not stored; messages with the same Time and Block get adjacent event IDs
	OccurredAt       time.Time // optional, and not stored; the default of the events' occurred_at
	Key              []byte
	Headers          map[string]string
	Query            Query // of a webhook's URL
}

// storedEnvelope is an Envelope in the store. It has bytes, because JSON strings would
// change text that is not UTF-8, and with it the event's ID.
type storedEnvelope struct {
	Identity         []byte            `json:"identity,omitempty"`
	ProducerIdentity bool              `json:"producer_identity,omitempty"`
	UnixMilli        *int64            `json:"time,omitempty"`
	Key              []byte            `json:"key,omitempty"`
	Headers          map[string][]byte `json:"headers,omitempty"`
	Query            []byte            `json:"query,omitempty"`
}

// storedEnvelope returns nil for a message that cannot be reprocessed.
func (r *Refusal) storedEnvelope() []byte {
	e := r.Envelope
	if e == nil {
		return nil
	}
	stored := storedEnvelope{Identity: []byte(e.Identity), ProducerIdentity: e.ProducerIdentity, Key: e.Key, Query: []byte(e.Query), Headers: map[string][]byte{}}
	for name, value := range e.Headers {
		stored.Headers[name] = []byte(value)
	}
	if !e.Time.IsZero() {
		stored.UnixMilli = new(e.Time.UnixMilli())
	}
	encoded, _ := json.Marshal(stored) // these types always encode
	return encoded
}

var errNotWhole = errors.New("the message was not kept whole: it could not be read, the source's budget for refusals was spent, or an earlier version listed it")

// RefusedMessage returns a listed message as the broker delivered it, if it was kept whole.
func RefusedMessage(r *storage.SourceRefusal) (*Message, error) {
	if len(r.Envelope) == 0 {
		return nil, errNotWhole
	}
	var stored storedEnvelope
	if err := json.Unmarshal(r.Envelope, &stored); err != nil {
		return nil, fmt.Errorf("reading the message's key and headers: %w", err)
	}
	e := Envelope{Identity: string(stored.Identity), ProducerIdentity: stored.ProducerIdentity, Key: stored.Key, Query: Query(stored.Query), Headers: map[string]string{}}
	for name, value := range stored.Headers {
		e.Headers[name] = string(value)
	}
	if stored.UnixMilli != nil {
		e.Time = time.UnixMilli(*stored.UnixMilli)
	}
	return &Message{Envelope: e, Body: r.Body}, nil
}
