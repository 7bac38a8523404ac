package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// Cancellations ends pending deliveries on request. docs/adr/0055-cancellations.md has the design.
type Cancellations interface {
	// PendingDeliveries examines up to limit pending deliveries that follow a position, and returns those in the
	// selection. They come by endpoint, and then newest event first. The zero position is both the start and the end.
	PendingDeliveries(ctx context.Context, sel DeliverySelection, after DeliveryKey, limit int) (rows []PendingDelivery, next DeliveryKey, err error)
	// CancelDeliveries replaces the pending rows of deliveries with cancellations, in one transaction. It returns
	// those that were pending, and writes the audit entry only if there were any.
	CancelDeliveries(ctx context.Context, deliveries []CancelTarget, a *surehook.AuditEntry) ([]Cancellation, error)
	// CancellationsOf returns the cancellations of some events.
	CancellationsOf(ctx context.Context, events []int64) ([]Cancellation, error)
	// CountSent examines up to limit events below a key, and counts their selected deliveries that have
	// succeeded. The key 0 is both the start and the end.
	CountSent(ctx context.Context, sel DeliverySelection, below int64, limit int) (sent int, next int64, err error)
}

// DeliveryKey identifies a delivery.
type DeliveryKey struct{ Event, Endpoint int64 }

// DeliverySelection selects the deliveries that match all of its fields. A zero field matches all.
type DeliverySelection struct {
	Events       []int64
	Endpoint     int64
	Tenant       string    // of the events
	Type         string    // a name, or a prefix with a wildcard
	Since, Until time.Time // when the events were accepted
	For          surehook.Viewer
}

// PendingDelivery is a delivery with its event, which has no data.
type PendingDelivery struct {
	DeliveryKey
	Stored *surehook.Event
	Retry  bool // its current run has had an attempt
}

// CancelTarget is a delivery to cancel.
type CancelTarget struct {
	DeliveryKey
	// DeadAttempt adds a dead attempt with surehook.CanceledDelivery, for a format that reports only attempts.
	DeadAttempt bool
}

// Cancellation is a canceled delivery.
type Cancellation struct {
	DeliveryKey
	At time.Time
	// Claimed means that a node had claimed the delivery, and has recorded no outcome since. A request
	// may be in flight. If that succeeds, the store deletes the cancellation.
	Claimed bool
}
