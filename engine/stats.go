package engine

import (
	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch"
)

// Stats is a snapshot of an engine's lanes. A lane is one endpoint's delivery queue
// in this process. The fields are:
//
//	Lanes    int   // lanes, counting an idle endpoint as an empty one
//	Queued   int   // deliveries queued in memory
//	Bytes    int64 // event data queued in memory
//	InFlight int   // requests in flight
//	Backlog  int   // results that are not recorded yet
//
//	Closed, Open, HalfOpen int // lanes by the state of their circuit breaker
type Stats = dispatch.Stats

// Stats looks at every lane. It is cheap enough for every scrape.
func (e *Engine) Stats() Stats { return e.disp.Stats() }

// LaneStats is a snapshot of one endpoint's delivery queue in this process. Its fields are:
//
//	Endpoint *surehook.Endpoint
//	Queued   int        // deliveries queued in memory
//	InFlight int        // requests in flight
//	Breaker  string     // the circuit breaker's state: closed, open or half_open
//	Since    time.Time  // when the breaker opened
//	Until    time.Time  // when an open breaker allows the next request
//	Limit    int        // the current concurrency limit
//	Adaptive bool       // whether Limit follows the receiver's capacity instead of a cap
//	Waiting  WaitReason // why due deliveries are not being sent; empty if nothing delays them
//
// WaitReason is a string type. docs/scheduling.md#why-a-delivery-is-waiting lists its values.
type LaneStats = dispatch.LaneStats

// LaneStats looks at an endpoint's lane in this process; false: it has none.
func (e *Engine) LaneStats(endpoint int64) (LaneStats, bool) { return e.disp.LaneStats(endpoint) }

// Lanes gives at most limit of this process's lanes that do something or whose breaker
// isn't closed: those that hold most first.
func (e *Engine) Lanes(limit int) []LaneStats { return e.disp.Lanes(limit) }

// Held tells whether an endpoint gets nothing because its tenant or partner is suspended.
func (e *Engine) Held(ep *surehook.Endpoint) bool { return e.suspensions.Held(ep) }
