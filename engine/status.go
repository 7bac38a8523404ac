package engine

import (
	"cmp"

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

// Stats returns the totals of all lanes. It is cheap enough for every metrics scrape.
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

// LaneStats returns the state of an endpoint's lane in this process, or false if it has none.
func (e *Engine) LaneStats(endpoint int64) (LaneStats, bool) { return e.disp.LaneStats(endpoint) }

// Lanes returns up to limit of the lanes that are busy or whose circuit breaker is not
// closed, fullest first.
func (e *Engine) Lanes(limit int) []LaneStats { return e.disp.Lanes(limit) }

// WaitingReason returns why a delivery is still pending, or "" if it is not. The
// values are those of the REST API's waiting_reason. Breakers and limits are local to
// each node, so the reason is "other_node" if only another node knows more.
func (e *Engine) WaitingReason(d *surehook.DeliveryView) string {
	if d.Status != surehook.Pending && d.Replay != surehook.Pending {
		return ""
	}
	s := e.waitState(d.EndpointKey, e.Endpoint(d.EndpointKey))
	s.queued = d.ClaimedBy != 0 && e.disp.Queued(d.EndpointKey, d.EventKey)
	return string(s.deliveryReason(d, e.storeNow()))
}

// EndpointWaitingReason returns why this node is not sending the endpoint's due
// deliveries, or "" if nothing delays them.
func (e *Engine) EndpointWaitingReason(ep *surehook.Endpoint) string {
	s := e.waitState(ep.Key, ep)
	return string(cmp.Or(s.settingsReason(), s.nodeReason()))
}

func (e *Engine) waitState(key int64, ep *surehook.Endpoint) waitState {
	s := waitState{endpoint: ep, suspended: ep != nil && e.suspensions.Held(ep), apiOnly: e.opt.APIOnly, lease: e.store.Lease()}
	s.lane, s.hasLane = e.LaneStats(key)
	return s
}

// StoreFailure returns why the latest events, claims or results could not be stored, or why
// those of one tenant or endpoint keep failing. It returns nil if they were stored, or if the
// failure was minutes ago. A store can fail in this way and still pass its health check,
// which needs no new disk space.
func (e *Engine) StoreFailure() error { return e.watched.failure() }
