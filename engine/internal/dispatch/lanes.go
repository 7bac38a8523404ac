package dispatch

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/surehook/surehook"
)

// An endpoint is dormant until it has deliveries: it has no lane, and costs the
// dispatcher one map entry. Periodic work visits only the lanes.

// laneIdleMinutes is how long an unused lane is kept. It exceeds the limiter's memory.
// The scan uses every lane that has rows in the store, so those are never dropped.
const laneIdleMinutes = 15

// lane returns an endpoint's lane, and creates it if the endpoint is dormant. It returns
// nil for an unknown endpoint.
func (d *Dispatcher) lane(key int64) *lane {
	d.mu.Lock()
	defer d.mu.Unlock()
	if l := d.lanes[key]; l != nil {
		l.idleMinutes = 0
		return l
	}
	if e := d.dormant[key]; e != nil {
		return d.activate(e)
	}
	return nil
}

// activate creates an endpoint's lane. Callers hold mu, so that Regate cannot miss it.
func (d *Dispatcher) activate(e *surehook.Endpoint) *lane {
	l := d.newLane(e)
	l.setBounds(new(d.store.Lease())) // the queue's depth follows the limit
	l.account.flow = d.scheduler.Add(fairnessGroup(e), l)
	d.lanes[e.Key] = l
	delete(d.dormant, e.Key)
	d.scheduler.Expect(len(d.dormant))
	return l
}

// inspect is lane for statistics: a dormant endpoint gets an empty lane that is not kept.
func (d *Dispatcher) inspect(key int64) *lane {
	d.mu.Lock()
	defer d.mu.Unlock()
	if e := d.dormant[key]; e != nil {
		return d.newLane(e)
	}
	return d.lanes[key]
}

// resolve is lane for an unknown endpoint that has rows. A deleted one gets a lane that ends them.
func (d *Dispatcher) resolve(ctx context.Context, key int64) *lane {
	if l := d.lane(key); l != nil {
		return l
	}
	tombstone := d.opt.Gone(ctx, key)
	if tombstone == nil {
		return d.lane(key)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if l := d.lanes[key]; l != nil {
		return l
	}
	return d.activate(tombstone)
}

// laneToUpdate returns the lane that must apply a new configuration. If the endpoint can
// stay dormant, it keeps the configuration and returns nil.
func (d *Dispatcher) laneToUpdate(e *surehook.Endpoint) *lane {
	d.mu.Lock()
	defer d.mu.Unlock()
	if l := d.lanes[e.Key]; l != nil {
		l.idleMinutes = 0
		return l
	}
	switch old := d.dormant[e.Key]; {
	case old != nil && old.Version > e.Version:
		return nil
	case old != nil && resumes(old, e):
		return d.activate(old) // another node may have stored rows since the last scan
	case e.Deleted:
		delete(d.dormant, e.Key)
	default:
		d.dormant[e.Key] = e
	}
	d.scheduler.Expect(len(d.dormant))
	return nil
}

// Replace sets all endpoints after the store may have lost data, whatever their versions,
// and takes over the map. From a change of surehook.Lease.Generation until this call,
// the lanes do nothing.
func (d *Dispatcher) Replace(endpoints map[int64]*surehook.Endpoint, generation int64) {
	if d.opt.Off {
		return
	}
	d.mu.Lock()
	for key, l := range d.lanes {
		l.replace(endpoints[key])
		delete(endpoints, key)
	}
	d.dormant = endpoints
	d.scheduler.Expect(len(d.dormant))
	d.generation.Store(generation)
	d.mu.Unlock()
	for _, l := range d.all() {
		l.freed()
	}
	d.Look()
}

// replace sets the lane's endpoint, which is nil if the store does not have it.
func (l *lane) replace(e *surehook.Endpoint) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e == nil {
		e = new(*l.route.Endpoint)
		e.Deleted = true
		e.Version = 0
	}
	l.setRoute(l.d.describe(e))
}

// resumes reports whether a change lets deliveries go that had to wait.
func resumes(old, e *surehook.Endpoint) bool {
	if !e.Enabled || e.Limits.Paused {
		return false
	}
	return !old.Enabled || old.Limits.Paused || (old.Ordered && !e.Ordered)
}

func (d *Dispatcher) all() []*lane {
	lanes, _ := d.census()
	return lanes
}

// census returns the lanes and the number of dormant endpoints.
func (d *Dispatcher) census() (lanes []*lane, dormant int) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.AppendSeq(make([]*lane, 0, len(d.lanes)), maps.Values(d.lanes)), len(d.dormant)
}

// dropIdleLanes runs once a minute.
func (d *Dispatcher) dropIdleLanes() {
	now := d.now()
	for _, l := range d.all() {
		d.dropIf(l, func() bool {
			if l.busy() || l.remembers(now) {
				l.idleMinutes = 0
				return false
			}
			l.idleMinutes++
			return l.idleMinutes > laneIdleMinutes
		})
	}
}

// forget drops the lane of a deleted endpoint, unless it still has work.
func (d *Dispatcher) forget(l *lane) {
	d.dropIf(l, func() bool { return l.route.Deleted && !l.busy() && !l.due() })
}

// dropIf drops a lane if unused returns true, which runs under both locks.
func (d *Dispatcher) dropIf(l *lane, unused func() bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.gone || !unused() {
		return
	}
	if l.timer != nil {
		l.timer.Stop()
	}
	l.wakeAt = time.Time{}
	l.gone = true
	delete(d.lanes, l.key)
	d.scheduler.Remove(l.account.flow)
	if !l.route.Deleted {
		d.dormant[l.key] = l.route.Endpoint
		d.scheduler.Expect(len(d.dormant))
	}
}

// busy reports whether the lane holds rows or is waiting for the store. Callers hold mu.
func (l *lane) busy() bool {
	return l.queued() > 0 || l.first.reserved > 0 || l.running() > 0 || l.awaitsClaim() || l.ending || l.looking
}

// remembers reports whether a new lane would send sooner than this one. Callers hold mu.
func (l *lane) remembers(now time.Time) bool {
	if !l.route.live {
		return false
	}
	rateUsed := l.rate != nil && l.rate.TokensAt(now) < float64(l.rate.Burst())
	return rateUsed || l.breaker.Restricts(true) || l.standingBy()
}
