package engine

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// ReplayRequest says which events to deliver again: by their ids, or by when they
// occurred and, optionally, what became of them at the endpoint. None is older than
// the replay window, and none is erased.
type ReplayRequest struct {
	IDs          []string
	Since, Until time.Time
	Status       string // "", missed, dead, failed, succeeded
	// AcceptedSince leaves events that were accepted earlier out of a time range. With the status
	// "missed", a scheduled event whose delivery failed counts as accepted at its DeliverAt.
	AcceptedSince time.Time
	// Permit is asked about the type of each event that would be queued; its error
	// ends the request, and nothing is queued. nil: all are permitted.
	Permit func(eventType string) error
	// Partner, if set, leaves out events that were not accepted under that partner.
	Partner string
	// HideScheduled makes the IDs of scheduled and canceled events unknown. A time range
	// still queues scheduled events for their time, because the endpoint would miss them otherwise.
	HideScheduled bool
}

// ReplayReceipt tells what a replay did.
type ReplayReceipt struct {
	Queued     int
	InProgress int // an attempt is being made right now: left alone
	Filtered   int // left out by ReplayEvents because the endpoint's filter rejects them

	// Skipped lists the IDs that Replay left out under the pylota profile, or is nil.
	// It is a pointer so that receipts stay comparable.
	Skipped *[]SkippedEvent
}

// Replay queues past events for an endpoint again, each with a new run of
// attempts and the same webhook-id. All are queued, or none.
//
// With the pylota profile, IDs that cannot be replayed are skipped instead, and the endpoint
// may be disabled. The deliveries are then treated like its other pending ones.
func (e *Engine) Replay(ctx context.Context, id string, req ReplayRequest, by Actor) (ReplayReceipt, error) {
	return e.replayer.Replay(ctx, id, req, by)
}

// StartReplay begins a background replay of a window, without a bound on the
// number of events. It includes no event that is accepted later, and goes on after a restart.
func (e *Engine) StartReplay(ctx context.Context, id string, req ReplayRequest, by Actor) (*surehook.Replay, error) {
	return e.replayer.StartReplay(ctx, id, req, by)
}

// CancelReplay ends a background replay; what it queued stays queued.
func (e *Engine) CancelReplay(ctx context.Context, id string, by Actor) error {
	return e.replayer.CancelReplay(ctx, id, by)
}

// Limits of one replay request. A background replay has none.
const (
	MaxReplayIDs    = 100
	MaxReplayEvents = 1000
)
