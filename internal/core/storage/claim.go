package storage

import (
	"time"

	"github.com/surehook/surehook"
)

// Class is a subset of an endpoint's pending deliveries.
type Class int

// The classes. Every delivery is in either FirstAttempts or Retries.
const (
	FirstAttempts Class = iota // neither attempted nor replayed
	Retries                    // attempted before, or replayed
	AnyClass
)

// ClaimSelection asks for due deliveries of one class.
type ClaimSelection struct {
	Class    Class
	Limit    int
	MaxBytes int  // the claim stops after the delivery that reaches this much event data
	Newest   bool // the most recently due first, instead of the oldest

	// Followers is how many later deliveries of its sequence, of any class, may come with
	// a delivery of an ordered endpoint. They count toward Limit and MaxBytes, and end
	// before the first one that is not due or may be crashing the process.
	Followers int
	// Event, if set, selects only that event's delivery, whatever its class. More and Next
	// still refer to Class.
	Event int64
}

// MaxCrashes is the value of Delivery.Lost at which a claim turns a
// delivery into a dead letter.
const MaxCrashes = 8

// CrashPolicy restricts deliveries that may be crashing the process. Its values
// are compared with Delivery.Lost, and must be 3 to MaxCrashes because
// the stores index only those rows.
type CrashPolicy struct {
	IsolateFrom int // a node holds only one such delivery at a time
	DeferFrom   int // such deliveries are not claimed
}

// DefaultCrashPolicy isolates a delivery from its third crash, and defers none.
var DefaultCrashPolicy = CrashPolicy{IsolateFrom: 3, DeferFrom: MaxCrashes}

// SkipFrom returns the crash count from which a claim must skip deliveries,
// given whether the node already holds an isolated one.
func (p CrashPolicy) SkipFrom(holdsIsolated bool) int {
	if holdsIsolated {
		return p.IsolateFrom
	}
	return p.DeferFrom
}

// ClaimRequest is one claim for one endpoint.
type ClaimRequest struct {
	Endpoint   int64
	Selections []ClaimSelection
	Crashes    CrashPolicy

	// Ordered says that the endpoint is probably ordered. It affects only the claim's cost.
	Ordered bool

	// MayPostpone lets the store overlook, for some seconds, rows that became available
	// long after their due time. Next then says when to claim again.
	MayPostpone bool
}

// Claim is the result of one ClaimSelection.
type Claim struct {
	Rows []Claimed
	More bool      // more deliveries of the class are due
	Next time.Time // when the next unclaimed delivery of the class is due; zero if there is none
	// Version is the endpoint's version that the claim found, or 0 if the endpoint takes no deliveries.
	Version int64
}

// Claimed is a due delivery that this node now owns, with its event.
type Claimed struct {
	Delivery Delivery
	Event    *surehook.Event

	// Follows marks a delivery that comes next in the sequence of the one before it, and must
	// not be sent ahead of it. Only a selection with Followers returns such deliveries.
	Follows bool
}

// Step ends a delivery at an ordered endpoint, and asks for the next one of its sequence.
type Step struct {
	// Outcome is a success or a skip that no store has seen. Its attempt is completed as by Queue.Record.
	Outcome *Outcome
	// MaxBytes is the size of event data from which the next delivery stays in the store.
	MaxBytes int
}

// StepResult is the result of a Step.
type StepResult struct {
	// Recorded is false if nothing has changed. The outcome must then go to Queue.Record.
	Recorded bool
	Effect
	// Next is the delivery that was claimed, if any, and Class is its class.
	Next  *Claimed
	Class Class
	// Waiting reports whether the sequence's next delivery was left to an ordinary claim.
	Waiting bool
}
