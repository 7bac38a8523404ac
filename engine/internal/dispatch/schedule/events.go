package schedule

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/internal/core/storage"
)

// Event is an input of Lane.Step: one of the types in this file.
type Event interface{ isEvent() }

// Events of the endpoint and the node.
type (
	// Configured sets the endpoint's configuration.
	Configured struct {
		Policy *Policy
		Held   bool // see HoldChanged
	}
	// HoldChanged says whether the endpoint is on hold, such as for a suspension.
	HoldChanged struct{ Held bool }
	// FaultEnded ends the hold that Faulted began.
	FaultEnded struct{}
	// TimerFired is the result of Actions.WakeAt.
	TimerFired struct{}
	// Granted passes the capacity that Node.Acquire refused earlier.
	Granted struct{ Grant Grant }
	// Sweep lets an idle lane forget old observations. It should come every few seconds.
	Sweep struct{}
	// Drain releases the queue, after the node's phase has changed to Draining.
	Drain struct{}
	// Retire ends a lane that is not Busy. A later event only asks for a scan.
	Retire struct{}
)

// Events of deliveries on their way into the lane.
type (
	// Reserve asks for a place for a delivery that is about to be stored. If
	// Actions.Reserved is true, Push or Unreserve must follow.
	Reserve struct{ Size int }
	// Recalled releases the queued rows whose deliveries were canceled. Rows that share a queue
	// entry with one are released too, and claimed again.
	Recalled struct{ Canceled func(Payload) bool }
	// Unreserve cancels a reservation.
	Unreserve struct{}
	// Push fills a reserved place with the stored delivery.
	Push struct {
		Delivery storage.Delivery
		Payload  Payload
	}
	// Stepped passes a delivery that was claimed with the outcome of its predecessor; see Lane.StepBytes.
	Stepped struct {
		Class    storage.Class
		Delivery storage.Delivery
		Payload  Payload
	}
	// Stored reports new deliveries that are due in the store.
	Stored struct{ Class storage.Class }
	// Freed reports existing deliveries that have become available in the store.
	Freed struct{}
	// DueAt reports when a delivery in the store becomes due.
	DueAt struct {
		Class storage.Class
		Time  time.Time
		Event int64 // of the delivery, if it is known
	}
	// Scanned reports the earliest due time that a scan of the store has found.
	Scanned struct{ Due time.Time }
	// Prioritized asks for an event's delivery to take the next request. It may be repeated.
	Prioritized struct {
		Event     int64
		Claimable bool // the delivery is due in the store
	}
)

// Events that continue or complete an action in the store.
type (
	// ClaimTurn is the result of Actions.QueueClaim. The lane responds with Actions.Claim.
	ClaimTurn struct {
		Kind   ClaimKind
		Uptime time.Duration // of the process
	}
	// Claimed is the result of Actions.Claim.
	Claimed struct {
		Claims   []storage.Claim
		Payloads []Payload // of the claims' rows, in order
	}
	// ClaimFailed is the result of Actions.Claim if nothing was claimed.
	ClaimFailed struct{}
	// RowsEnded is the result of Actions.EndRows.
	RowsEnded struct{ More, Failed bool }
	// Expired is the result of Actions.Expire.
	Expired struct {
		Next   storage.QueuePosition // where to continue; zero at the end of the rows, unless Failed
		Failed bool
	}
)

// Events of a turn. Each turn has one of the first four, and then TurnEnded.
type (
	// Responded reports the attempt of a single delivery. The lane responds with Actions.Outcome.
	Responded struct {
		Turn       *Turn
		Attempt    *surehook.Attempt
		RetryAfter time.Duration
	}
	// BatchResponded reports the attempts of Batch.Sent. The lane responds with Actions.Settled.
	BatchResponded struct {
		Turn       *Turn
		Attempts   []*surehook.Attempt
		RetryAfter time.Duration
	}
	// Abandoned reports a turn that has no attempt: it was filtered out or canceled.
	Abandoned struct{ Turn *Turn }
	// Faulted reports a turn that has no attempt, because of a fault of this node. The lane is
	// held until FaultEnded or Configured, and for FaultRetry at most.
	Faulted struct{ Turn *Turn }
	// TurnEnded frees a turn's place, after its outcomes were passed on and its grant was released.
	TurnEnded struct{ Turn *Turn }
)

func (Configured) isEvent()     {}
func (HoldChanged) isEvent()    {}
func (TimerFired) isEvent()     {}
func (Granted) isEvent()        {}
func (Sweep) isEvent()          {}
func (Drain) isEvent()          {}
func (Retire) isEvent()         {}
func (Reserve) isEvent()        {}
func (Recalled) isEvent()       {}
func (Unreserve) isEvent()      {}
func (Push) isEvent()           {}
func (Stepped) isEvent()        {}
func (Stored) isEvent()         {}
func (Freed) isEvent()          {}
func (DueAt) isEvent()          {}
func (Scanned) isEvent()        {}
func (Prioritized) isEvent()    {}
func (ClaimTurn) isEvent()      {}
func (Claimed) isEvent()        {}
func (ClaimFailed) isEvent()    {}
func (RowsEnded) isEvent()      {}
func (Expired) isEvent()        {}
func (Responded) isEvent()      {}
func (BatchResponded) isEvent() {}
func (Abandoned) isEvent()      {}
func (Faulted) isEvent()        {}
func (FaultEnded) isEvent()     {}
func (TurnEnded) isEvent()      {}
