package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// An endpoint gets at most MaxPriorityRetries priority retries per PriorityWindow, over all
// nodes. They bypass its circuit breaker, so a script must not be able to flood the receiver.
const (
	MaxPriorityRetries = 10
	// PriorityWindow is also how long nodes look for a due delivery that has priority.
	PriorityWindow = time.Minute
)

// PriorityRetries stores requests to send a pending delivery before its endpoint's others.
// A request is only a hint: the delivery is still sent in its turn without it.
type PriorityRetries interface {
	// RequestPriority gives a delivery's next attempt priority, unless the endpoint is over its
	// limit. It does nothing if the delivery is not pending.
	RequestPriority(ctx context.Context, r PriorityRequest) (PriorityStatus, error)
	// PriorityDeliveries lists the requests whose attempts are not recorded yet, oldest first. It includes
	// those that become due within PriorityWindow.
	PriorityDeliveries(ctx context.Context) ([]PriorityDelivery, error)
}

// PriorityRequest names a delivery.
type PriorityRequest struct {
	Endpoint, Event int64
	// DueBy, if set, replaces a later due time. Otherwise a delivery that is not due gets no priority.
	DueBy time.Time
	Audit *surehook.AuditEntry // may be nil
}

// PriorityStatus is the state of a delivery after a PriorityRequest.
type PriorityStatus struct {
	Pending   bool
	ClaimedBy int64     // the epoch of the node that holds it, or 0
	DueAt     time.Time // zero unless it is in the future
	// LimitedUntil is set if the endpoint is over its limit, so the delivery has no priority.
	LimitedUntil time.Time

	// Predecessor is the first pending event of its sequence, if that is an earlier one.
	Predecessor    int64
	PredecessorDue time.Time // zero unless it is in the future
}

// PriorityDelivery is a pending delivery that has priority.
type PriorityDelivery struct {
	Endpoint, Event int64
	Claimable       bool // it is due, and no node holds it
}
