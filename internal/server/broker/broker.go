// Package broker turns the messages of a broker into events. Its subpackages implement
// Consumer for each broker.
//
// A message is acknowledged only after its event is committed, and its event ID is
// stable, so a redelivery creates no second event.
package broker

import (
	"context"
	"time"

	"github.com/surehook/surehook/internal/service/sources"
)

// Message is one message of a batch.
type Message struct {
	// Identity is the same for every delivery of the message. It is empty if the broker has none.
	Identity string
	// ProducerIdentity means that the producer chose Identity, and may have used it twice.
	ProducerIdentity bool
	// Time is optional, and the same for every delivery. It starts the event ID.
	Time time.Time
	// Block is optional, and the same for every delivery. It groups the IDs of messages that share a Time.
	Block string
	// OccurredAt is optional. It is the default of the events' occurred_at.
	OccurredAt time.Time
	// Partition groups the messages whose order matters. Different ones are stored concurrently.
	Partition int32
	Position  string // for display
	Key       []byte
	Headers   map[string]string
	Body      []byte

	// Refusal says why the message can never become an event. It is set before Settle,
	// or by Next for messages that cannot be read.
	Refusal error
	// Copied is set by a DeadLetterer if the broker keeps the refused message.
	Copied bool
	// Deferral is set before Settle if a Deferrer must deliver the message again.
	Deferral *sources.Deferral

	readable bool   // Next did not refuse it, so it is a real message and not a gap
	skipped  bool   // by the transform
	tenant   string // of all its events, if they were refused
}

// Stored reports whether the events of a message that is being settled are in the store.
func (m Message) Stored() bool { return m.Refusal == nil && m.Deferral == nil && !m.skipped }

// Keep says which refused messages a consumer leaves in the broker, so that a source with
// corrected settings reads them again.
type Keep int

// The levels of Keep.
const (
	// KeepNone is for occasional bad messages.
	KeepNone Keep = iota
	// KeepAll is for a transform that does not work. The source may come to a halt.
	KeepAll
)

// Consumer is a connection to a broker. After an error from Next or Settle it is closed
// and opened again, and the broker must then deliver unsettled messages again. Errors
// must not contain secrets.
type Consumer interface {
	// Next waits for a batch of bounded size. It returns an empty one if the broker is
	// idle, the first time within about a second.
	Next(ctx context.Context) ([]Message, error)
	// Settle acknowledges or rejects the messages of the oldest unsettled batch, whose refusals
	// are listed by then. Messages that were kept are released once keep allows it.
	Settle(ctx context.Context, batch []Message, keep Keep) error
	// Inspect is called every few seconds, concurrently with Next and Settle. An error
	// shows the source as disconnected, but does not close the consumer.
	Inspect(ctx context.Context) (Report, error)
	Close()
}

// AheadReader is a Consumer that can have two unsettled batches, so that the store does not
// idle while one is settled and the next is read.
type AheadReader interface {
	// ReadAhead is Next while one batch is unsettled. It returns an empty batch if nothing
	// arrives before stored is done, or if that batch must be settled first. After an error,
	// that batch can still be settled.
	ReadAhead(ctx, stored context.Context) ([]Message, error)
}

// DeadLetterer is a Consumer that can tell which refused messages the broker keeps. The list
// has the only copy of any other, so the source stops while that does not fit.
type DeadLetterer interface {
	// DeadLetter sets Copied on the refused messages of the oldest unsettled batch that it has
	// sent to the broker's dead letters, or that the broker will move there.
	DeadLetter(ctx context.Context, batch []Message)
}

// RefusalKeeper is a Consumer whose Settle records each refusal with its message. The intake
// does not list these refusals, and no number of them blocks the source.
type RefusalKeeper interface {
	// Paused returns why Settle does not record refusals at present, or nil if it does.
	Paused() error
}

// Deferrer is a Consumer that can keep single messages for later, so that others pass them.
// All its messages must be in one partition.
type Deferrer interface {
	// Bypass returns what stores its messages. The consumer may use it while no batch is unsettled.
	Bypass() *sources.Bypass
}

// Report is what a broker says about a subscription.
type Report struct {
	Lag     int64  // messages that are waiting; negative if unknown
	Warning string // about the setup

	// Only an outbox table has these.
	LagAge      time.Duration // of the first waiting message
	RefusedRows int64
	Failure     error // needs the operator, although the table can be read
}

// Open connects to a broker. The consumer must outlive ctx.
type Open func(ctx context.Context) (Consumer, error)
