package dispatch

import (
	"context"
	"maps"
	"slices"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
	"github.com/surehook/surehook/internal/core/endpoint/endpointstate"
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
		return d.activateLocked(e)
	}
	return nil
}

// activateLocked creates an endpoint's lane. Because of the lock, Regate cannot miss it.
func (d *Dispatcher) activateLocked(e *surehook.Endpoint) *lane {
	l := d.newLane(e)
	l.flow = d.scheduler.Add(schedule.FairnessGroup(e), l)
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
	return d.activateLocked(tombstone)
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
	case old != nil && schedule.Resumes(old, e):
		return d.activateLocked(old) // another node may have stored rows since the last scan
	case e.Deleted:
		delete(d.dormant, e.Key)
	default:
		d.dormant[e.Key] = e
	}
	d.noteState(e)
	d.scheduler.Expect(len(d.dormant))
	return nil
}

// Replace sets all endpoints after the store may have lost data, whatever their versions,
// and takes over the map. From a change of storage.Lease.Generation until this call,
// the lanes do nothing.
func (d *Dispatcher) Replace(endpoints map[int64]*surehook.Endpoint, generation int64) {
	if d.opt.Off {
		return
	}
	d.mu.Lock()
	d.Faults.reset()
	for key, l := range d.lanes {
		l.replaceEndpoint(endpoints[key])
		delete(endpoints, key)
	}
	d.dormant = endpoints
	d.noteDormantLocked()
	d.scheduler.Expect(len(d.dormant))
	d.generation.Store(generation)
	d.mu.Unlock()
	for _, l := range d.all() {
		l.freed()
	}
	d.Look()
}

// replaceEndpoint sets a lane's endpoint, which is nil if the store does not have it.
func (l *lane) replaceEndpoint(e *surehook.Endpoint) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e == nil {
		e = new(*l.state.Policy().Endpoint)
		e.Deleted = true
		e.Version = 0
	}
	l.configureLocked(e)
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
			if l.state.Busy() || l.state.Remembers(now) {
				l.idleMinutes = 0
				return false
			}
			l.idleMinutes++
			return l.idleMinutes > laneIdleMinutes
		})
	}
}

// dropIf drops a lane if unused returns true, which runs under both locks.
func (d *Dispatcher) dropIf(l *lane, unused func() bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	l.mu.Lock()
	defer l.mu.Unlock()
	if d.lanes[l.key] != l || !unused() {
		return
	}
	l.stopLocked(schedule.Retire{})
	delete(d.lanes, l.key)
	d.scheduler.Remove(l.flow)
	if e := l.state.Policy().Endpoint; !e.Deleted {
		d.dormant[l.key] = e
		d.scheduler.Expect(len(d.dormant))
	}
}

func (d *Dispatcher) policy(e *surehook.Endpoint) *schedule.Policy {
	return schedule.NewPolicy(e, request.Profile(e), schedule.Defaults{
		Concurrency: d.opt.DefaultConcurrency,
		Announces:   d.opt.Announcer != nil,
		LeaseLength: d.store.Lease().Length,
	})
}

// Effective returns the limits that apply to an endpoint: its own, or else its profile's.
func Effective(e *surehook.Endpoint) surehook.Limits {
	return schedule.EffectiveLimits(e.Limits, request.Profile(e))
}

func (d *Dispatcher) held(e *surehook.Endpoint) bool {
	suspended := d.opt.Held != nil && d.opt.Held(e)
	return endpointstate.OfSuspended(e, suspended).Has(endpointstate.Untested | endpointstate.Suspended | endpointstate.NoProfile | endpointstate.Damaged)
}

// Regate calls Options.Held again for every endpoint.
func (d *Dispatcher) Regate() {
	d.mu.Lock()
	d.noteDormantLocked()
	d.mu.Unlock()
	for _, l := range d.all() {
		l.mu.Lock()
		d.noteState(l.state.Policy().Endpoint)
		l.stepLocked(schedule.HoldChanged{Held: d.held(l.state.Policy().Endpoint)})
		l.mu.Unlock()
	}
}
