package dispatch

import (
	"cmp"
	"slices"
	"time"

	released "github.com/surehook/surehook/internal/dispatch"
)

// Stats is where the lanes stand at one moment.
type Stats = released.Stats

// Stats looks at every lane. A dormant endpoint counts as an empty lane.
func (d *Dispatcher) Stats() Stats {
	lanes, dormant := d.census()
	s := Stats{Lanes: len(lanes) + dormant, Closed: dormant, Bytes: d.memory.used.Load(), Backlog: d.recorder.backlog()}
	now := d.now()
	for _, l := range lanes {
		l.mu.Lock()
		s.Queued += l.queued()
		s.InFlight += l.running()
		state := l.breaker.State(now)
		l.mu.Unlock()
		switch state {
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
type LaneStats = released.LaneStats

// WaitReason says why a lane is not sending its due deliveries.
type WaitReason = released.WaitReason

// The reasons for a lane to wait.
const (
	WaitPaused      WaitReason = "paused"          // the endpoint is paused
	WaitHeld        WaitReason = "held"            // its tenant or partner is suspended, or its new URL is untested
	WaitBreaker     WaitReason = "breaker"         // the circuit breaker allows only probes
	WaitRetryAfter  WaitReason = "retry_after"     // the receiver asked for a pause
	WaitRateLimit   WaitReason = "rate_limit"      // the endpoint's rate limit is reached
	WaitConcurrency WaitReason = "concurrency"     // the endpoint's concurrency limit is reached
	WaitCapacity    WaitReason = "server_capacity" // the endpoint has its share of the node's requests in flight
	WaitMemory      WaitReason = "memory"          // the endpoint has its share of the node's bytes in flight
	WaitBatch       WaitReason = "batch"           // the batch is not full yet
	WaitStore       WaitReason = "store"           // the database is slow or unavailable
)

func (l *lane) stats(now time.Time) LaneStats {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := LaneStats{Endpoint: l.route.Endpoint, Queued: l.queued(), InFlight: l.running(), Breaker: l.breaker.State(now),
		Since: l.breaker.OpenedAt(), Adaptive: l.route.adaptive}
	if lease := l.d.store.Lease(); l.setBounds(&lease) {
		s.Limit = l.limiter.Limit()
	}
	if s.Breaker == "open" {
		s.Until = l.breaker.NextProbe(false)
	}
	s.Waiting = l.waitReason(now, s.Limit)
	return s
}

// waitReason explains why due deliveries are not being sent. Callers hold mu.
func (l *lane) waitReason(now time.Time, limit int) WaitReason {
	b := &l.first
	if len(b.items) == 0 && !b.due {
		b = &l.retries
	}
	switch {
	case l.route.Limits.Paused:
		return WaitPaused
	case l.held:
		return WaitHeld
	case l.breaker.Restricts(b.retry()):
		return WaitBreaker
	case now.Before(l.pausedUntil):
		return l.pauseReason
	case limit == 0 || (len(b.items) == 0 && !b.due):
		return ""
	case len(b.items) > 0 && !l.ready(now, b):
		return WaitBatch
	case l.awaitsPacing(now, b):
		return WaitRetryAfter
	case !l.belowLimit(now, b):
		return WaitConcurrency
	}
	switch waiting, forBytes := l.d.scheduler.Waiting(l.account.flow); {
	case forBytes:
		return WaitMemory
	case waiting || now.Before(l.account.ramp.reserved):
		return WaitCapacity
	}
	return ""
}

// LaneStats looks at one lane; false: this process has none for the endpoint.
func (d *Dispatcher) LaneStats(endpoint int64) (LaneStats, bool) {
	l := d.inspect(endpoint)
	if l == nil {
		return LaneStats{Breaker: "closed"}, false
	}
	return l.stats(d.now()), true
}

// Queued reports whether an event is in an endpoint's queue on this node.
func (d *Dispatcher) Queued(endpoint, event int64) bool {
	l := d.inspect(endpoint)
	if l == nil {
		return false
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	isEvent := func(it item) bool { return it.EventKey == event }
	matches := func(it item) bool { return isEvent(it) || slices.ContainsFunc(it.followers, isEvent) }
	return slices.ContainsFunc(l.first.items, matches) || slices.ContainsFunc(l.retries.items, matches)
}

// Lanes gives at most limit of the lanes that do something or whose breaker isn't
// closed: those that hold most first.
func (d *Dispatcher) Lanes(limit int) []LaneStats {
	var out []LaneStats
	now := d.now()
	for _, l := range d.all() {
		if s := l.stats(now); s.Queued+s.InFlight > 0 || s.Breaker != "closed" {
			out = append(out, s)
		}
	}
	slices.SortFunc(out, func(a, b LaneStats) int {
		return cmp.Or(cmp.Compare(b.Queued+b.InFlight, a.Queued+a.InFlight), cmp.Compare(a.Endpoint.Key, b.Endpoint.Key))
	})
	return out[:min(len(out), limit)]
}
