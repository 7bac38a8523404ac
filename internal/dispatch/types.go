// Package dispatch declares the dispatcher's types that package engine exposes. Their
// import path is part of the released API. The dispatcher is engine/internal/dispatch.
package dispatch

import (
	"time"

	"github.com/surehook/surehook"
)

// Try describes one attempt to an observer.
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
	OccurredAt time.Time // when the event occurred
	DeliverAt  time.Time // zero unless the event was scheduled
}

// Latency is the time from the event's occurrence to the receiver's response.
func (a Arrival) Latency() time.Duration {
	return max(a.Attempt.CreatedAt.Add(a.Attempt.Duration).Sub(a.OccurredAt), 0)
}

// Stats is a snapshot of all lanes.
type Stats struct {
	Lanes    int
	Queued   int   // deliveries queued in lanes
	Bytes    int64 // bytes of event data that lanes hold
	InFlight int   // requests
	Backlog  int   // outcomes that wait to be recorded

	Closed, Open, HalfOpen int // lanes by the state of their breaker
}

// LaneStats is a snapshot of one endpoint's lane.
type LaneStats struct {
	Endpoint *surehook.Endpoint
	Queued   int       // deliveries queued in the lane
	InFlight int       // requests
	Breaker  string    // closed, open or half_open
	Since    time.Time // when the circuit breaker opened
	Until    time.Time // while the circuit breaker is open, the time of the next request

	Limit    int        // current concurrency limit on this node
	Adaptive bool       // Limit follows the receiver's capacity instead of a configured cap
	Waiting  WaitReason // why due deliveries are not being sent; empty if nothing delays them
}

// WaitReason says why a lane is not sending its due deliveries.
type WaitReason string
