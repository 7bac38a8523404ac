package storage

import (
	"context"
	"time"

	"github.com/surehook/surehook"
)

// Queue claims pending deliveries, and records their outcomes. All endpoints share the
// workers that call Claim and Step, so both always wait only briefly for a lock; see Locked.
type Queue interface {
	// Claim takes due deliveries of an enabled endpoint, and returns one result per selection. After
	// an error, nothing is claimed. A delivery that the CrashPolicy isolates is returned alone, and
	// only while this epoch holds no other such delivery. It does not delay those behind it.
	//
	// At an ordered endpoint it takes only the first delivery of a sequence, and only while no other
	// one of that sequence is claimed. The rest have no due time until that one ends or is released.
	Claim(ctx context.Context, r ClaimRequest) ([]Claim, error)
	// Record stores outcomes in one transaction. It always keeps their attempts, changes a delivery
	// only if its owner and attempt count still match, and updates each endpoint's health once.
	// Repeating a batch changes nothing. If it refuses one outcome, it stores none.
	// It completes each attempt with its Key, Late and NextDue. A repeated call needs that Key,
	// and replaces it if the earlier call stored nothing.
	Record(ctx context.Context, r RecordRequest) (Recorded, error)
	// Step records outcomes at ordered endpoints and claims the next deliveries in one transaction,
	// with one result per step. It claims only a delivery that Claim would return without isolating
	// it, and only while the endpoint has the outcome's version. After an error, nothing is
	// claimed, and all outcomes must go to Record.
	Step(ctx context.Context, steps []Step) ([]StepResult, error)
	// DueEndpoints lists the endpoints that have unclaimed deliveries, with the earliest due time of each.
	DueEndpoints(ctx context.Context) ([]EndpointDue, error)
	// EndDeliveries ends unclaimed deliveries of a disabled or deleted endpoint. It changes nothing at an enabled one.
	EndDeliveries(ctx context.Context, r EndRequest) (Ended, error)
	// ExpireDeliveries examines unclaimed deliveries of a held endpoint. Those whose events have left
	// their window become dead letters with surehook.EventUnavailable.
	ExpireDeliveries(ctx context.Context, r ExpireRequest) (ended Ended, next QueuePosition, err error)
	// Lease returns this node's current lease.
	Lease() Lease
}

// Delivery is the pending delivery of one event to one endpoint.
type Delivery struct {
	ID           int64 // never reused
	Epoch        int64 // of the lease that has claimed it
	EventKey     int64
	EndpointKey  int64
	Attempt      int // the attempts recorded so far
	FirstAttempt int // the number of the current run's first attempt, which is 1 unless it was replayed
	Due          time.Time
	Lost         int // how often a node has crashed while holding it

	Manual bool // the next attempt is a resend
	Last   bool // no retry follows the next attempt
}

// Outcome is the result of a claimed delivery, or of a test.
type Outcome struct {
	Delivery Delivery
	Decision surehook.Decision
	Attempt  *surehook.Attempt // nil for a release and a skip
	Wait     time.Duration     // until the retry
	Version  int64             // of the endpoint, as the attempt used it
	Origin   Origin            // optional; it spares the store a read of the event

	// Extra means that a retried attempt does not count in the retry schedule:
	// the delivery's FirstAttempt increases by one.
	Extra bool

	// SameRequest marks every outcome of a batch but the first, so that the endpoint's
	// health counts a failed request once.
	SameRequest bool
}

// RecordRequest is a call of Queue.Record.
type RecordRequest struct {
	Outcomes []Outcome
	// Rules has the health rules by endpoint. An endpoint without one is never disabled.
	Rules map[int64]HealthRule
	// FailureLimits has the most time that the batch may add to the period for which an endpoint counts as
	// failing. It needs an entry for each endpoint with a rule and a failed attempt, which otherwise has no limit.
	FailureLimits map[int64]time.Duration
	NoWait        bool // see Locked
}

// Effect is what recording an outcome did to its delivery.
type Effect struct {
	Arrived bool // the delivery succeeded for the first time
	Skipped bool // the skip removed the delivery
}

// Recorded is the result of Queue.Record.
type Recorded struct {
	Effects  []Effect             // one per outcome, in order
	Late     int                  // the outcomes whose deliveries had been ended or claimed again
	Disabled []*surehook.Endpoint // the endpoints that the batch disabled
}

// EndRequest is a call of Queue.EndDeliveries.
type EndRequest struct {
	Endpoint int64
	Code     surehook.Code // of the dead letters
	// DueOnly selects only the deliveries that are due, and those behind them in their sequences.
	DueOnly bool
	// Discard ends the deliveries as canceled, without dead letters, as for a deleted endpoint.
	Discard    bool
	Limit      int
	CountTypes bool // set Ended.ByType, which takes another query
}

// ExpireRequest is a call of Queue.ExpireDeliveries.
type ExpireRequest struct {
	Endpoint   int64
	Window     Window
	After      QueuePosition
	Limit      int  // of the deliveries to examine
	CountTypes bool // as in EndRequest
}

// Ended counts the deliveries that a call ended without an attempt.
type Ended struct {
	Total int
	// ByType counts them by event type, if the request asks for it. An unknown type is empty.
	ByType map[string]int
}

// EndpointDue is the earliest due time of an endpoint's unclaimed deliveries.
type EndpointDue struct {
	EndpointKey int64
	Due         time.Time
}

// QueuePosition is a position among an endpoint's deliveries, in the order of their due times.
// The zero value is both the start and the end.
type QueuePosition struct {
	Due   time.Time
	Event int64
}
