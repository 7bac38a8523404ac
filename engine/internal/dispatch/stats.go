package dispatch

import (
	"cmp"
	"slices"

	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
)

// Stats is a snapshot of all lanes.
type Stats struct {
	Lanes    int
	Queued   int   // deliveries queued in lanes
	Bytes    int64 // bytes of event data that lanes hold
	InFlight int   // requests
	Backlog  int   // outcomes that wait to be recorded

	Closed, Open, HalfOpen int // lanes by the state of their breaker
}

// Stats looks at every lane. A dormant endpoint counts as an empty lane.
func (d *Dispatcher) Stats() Stats {
	lanes, dormant := d.census()
	s := Stats{Lanes: len(lanes) + dormant, Closed: dormant, Bytes: d.memory.used.Load(), Backlog: d.recorder.backlog() + d.steps.backlog()}
	for _, l := range lanes {
		lane := l.stats()
		s.Queued += lane.Queued
		s.InFlight += lane.InFlight
		switch lane.Breaker {
		case "closed":
			s.Closed++
		case "open":
			s.Open++
		default:
			s.HalfOpen++
		}
	}
	return s
}

// LaneStats is where one endpoint's lane stands.
type LaneStats = schedule.LaneStats

// WaitReason says why a lane is not sending its due deliveries.
type WaitReason = schedule.WaitReason

// LaneStats looks at one lane; false: this process has none for the endpoint.
func (d *Dispatcher) LaneStats(endpoint int64) (LaneStats, bool) {
	l := d.inspect(endpoint)
	if l == nil {
		return LaneStats{Breaker: "closed"}, false
	}
	return l.stats(), true
}

// Queued reports whether an event is in an endpoint's queue on this node.
func (d *Dispatcher) Queued(endpoint, event int64) bool {
	l := d.inspect(endpoint)
	if l == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for p := range l.state.Payloads() {
		if p.Event().Key == event {
			return true
		}
	}
	return false
}

// Lanes gives at most limit of the lanes that do something or whose breaker isn't
// closed: those that hold most first.
func (d *Dispatcher) Lanes(limit int) []LaneStats {
	var out []LaneStats
	for _, l := range d.all() {
		if s := l.stats(); s.Queued+s.InFlight > 0 || s.Breaker != "closed" {
			out = append(out, s)
		}
	}
	slices.SortFunc(out, func(a, b LaneStats) int {
		return cmp.Or(cmp.Compare(b.Queued+b.InFlight, a.Queued+a.InFlight), cmp.Compare(a.Endpoint.Key, b.Endpoint.Key))
	})
	return out[:min(len(out), limit)]
}
