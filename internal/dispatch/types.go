// Package dispatch declares the dispatcher's types that package engine exposes. Their
// import path is part of the released API. The dispatcher is engine/internal/dispatch.
package dispatch

import (
	"time"

	"github.com/surehook/surehook"
)

// Try is one attempt as observers see it.
type Try struct {
	Endpoint *surehook.Endpoint
	Event    *surehook.Event
	Attempt  *surehook.Attempt
	Decision surehook.Decision
	Wait     time.Duration // until the next attempt
	Host     string
	First    bool      // the delivery's first attempt
	Due      time.Time // when the attempt became due; zero for a test
	Blocked  bool      // a hold, a pause, the circuit breaker or the receiver has delayed the endpoint since Due
}

// Arrival is a delivery's first success, after it was recorded.
type Arrival struct {
	Attempt    *surehook.Attempt
	OccurredAt time.Time // of the event
	DeliverAt  time.Time // zero unless the event was scheduled
}

// Latency is the time from the event to the receiver's answer.
func (a Arrival) Latency() time.Duration {
	return max(a.Attempt.CreatedAt.Add(a.Attempt.Duration).Sub(a.OccurredAt), 0)
}

// Stats is where the lanes stand at one moment.
type Stats struct {
	Lanes    int
	Queued   int   // rows that lanes hold
	Bytes    int64 // of event data that they hold
	InFlight int   // requests
	Backlog  int   // outcomes that wait to be recorded

	Closed, Open, HalfOpen int // lanes by the state of their breaker
}

// LaneStats is where one endpoint's lane stands.
type LaneStats struct {
	Endpoint *surehook.Endpoint
	Queued   int       // rows that it holds
	InFlight int       // requests
	Breaker  string    // closed, open or half_open
	Since    time.Time // when it opened
	Until    time.Time // while it is open: of the next request

	Limit    int        // current concurrency limit on this node
	Adaptive bool       // Limit follows the receiver's capacity instead of a configured cap
	Waiting  WaitReason // why due deliveries are not being sent; empty if nothing delays them
}

// WaitReason says why a lane is not sending its due deliveries.
type WaitReason string
