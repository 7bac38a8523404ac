package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// Replays queues past events again.
type Replays interface {
	// Replay makes events pending at one endpoint. A pending delivery starts a new run, a dead letter
	// or a cancellation is deleted, and attempts stay. A delivery is due at once, or at its event's
	// DeliverAt. If it is due already, it keeps its place in the queue. A canceled event is refused.
	Replay(ctx context.Context, endpoint int64, events []int64, a *surehook.AuditEntry) ([]ReplayResult, error)
	// ReplayInBulk is Replay for events that the user has not named. It leaves out canceled deliveries.
	ReplayInBulk(ctx context.Context, endpoint int64, events []int64, a *surehook.AuditEntry) ([]ReplayResult, error)
	// Replayable lists events for an endpoint by key, without their Data. It leaves out tests,
	// erased and canceled events, and events whose delivery was canceled.
	Replayable(ctx context.Context, endpoint int64, f ReplayFilter, after int64, limit int) ([]*surehook.Event, error)

	// CreateReplay stores a background job. A zero Until means the last event that has been accepted.
	CreateReplay(ctx context.Context, r *surehook.Replay, a *surehook.AuditEntry) error
	// AdvanceReplay queues events and moves a job's cursor forward in one transaction, and returns
	// the stored job. It changes nothing unless the job is running, and still at the step's origin.
	AdvanceReplay(ctx context.Context, step ReplayStep) (*surehook.Replay, error)
	// EndReplay ends a running job. For a job that has ended, it changes nothing and writes no audit entry.
	EndReplay(ctx context.Context, r EndReplayRequest) error
	GetReplay(ctx context.Context, id string) (*surehook.Replay, error)
	// ListReplays lists an endpoint's jobs, or all that v may see if endpoint is 0, newest first.
	ListReplays(ctx context.Context, endpoint int64, v surehook.Viewer, p surehook.Page) ([]*surehook.Replay, error)
	RunningReplays(ctx context.Context) ([]*surehook.Replay, error)
}

// StepOrigin is the state from which a step of a background replay was computed.
type StepOrigin struct {
	Cursor     int64
	Generation int64 // see Lease
}

// ReplayStep is a call of Replays.AdvanceReplay.
type ReplayStep struct {
	ID      string
	From    StepOrigin
	Events  []int64
	Cursor  int64            // after the step
	Scanned int64            // the job's total after the step
	LeftOut surehook.LeftOut // by this step
}

// EndReplayRequest is a call of Replays.EndReplay.
type EndReplayRequest struct {
	ID     string
	State  surehook.ReplayState
	Reason string // of a failure
	// Partial means that the job has not queued all skipped events, so its disabled periods are not recovered.
	Partial bool
	// From is the origin of the step that ends the job: a job at any other is left alone.
	// It is nil to end a job wherever its cursor is, as when a user cancels it.
	From  *StepOrigin
	Audit *surehook.AuditEntry
}

// ReplayResult is the effect of a replay on one delivery.
type ReplayResult struct {
	EventKey   int64
	InProgress bool // a node has claimed the delivery, so nothing was changed
}

// ReplayFilter selects events that occurred in a period, and are still in their Window.
// Status selects by the event's result at the endpoint:
//
//	dead       the last attempt of a run failed, none succeeded, and the dead letter was not discarded
//	failed     the latest attempt failed, and a retry follows
//	succeeded  an attempt succeeded
//
// StatusPending, StatusDeadLetter, StatusUnsent and StatusUnavailable are further values.
type ReplayFilter struct {
	Since, Until time.Time // zero is no bound; Until is excluded
	Status       string    // empty selects all
	Window       Window

	// Horizon, if set, is the earliest start of a Window that is open for the caller, whose time may precede the store's.
	Horizon time.Time

	// Tenant and Partner, if set, leave out the events of other tenants and partners.
	Tenant, Partner string
	LastKey         int64 // if set, it only narrows the search: the caller needs no higher Key
}

// Window is how long after its start an event may still be delivered again.
type Window struct {
	Most time.Duration // the upper bound, even if events are kept longer; 0 is no bound
	Kept time.Duration // the retention period, unless a tenant has EventsDays; 0 is forever

	// FromAcceptance starts the window at surehook.Event.Start, if the event occurred earlier.
	FromAcceptance bool
}

// Start returns the time from which an event's window runs.
func (w Window) Start(ev *surehook.Event) time.Time {
	if w.FromAcceptance && ev.Start().After(ev.OccurredAt) {
		return ev.Start()
	}
	return ev.OccurredAt
}

// Of returns the window's length for a tenant's EventsDays, or 0 if there is no bound.
func (w Window) Of(eventsDays int) time.Duration {
	kept := w.Kept
	if eventsDays > 0 {
		kept = time.Duration(eventsDays) * 24 * time.Hour
	}
	if w.Most == 0 || (kept != 0 && kept < w.Most) {
		return kept
	}
	return w.Most
}
