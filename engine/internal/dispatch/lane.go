package dispatch

import (
	"sync"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/fairshare"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
	"github.com/surehook/surehook/internal/core/storage"
)

// routeSweep is how often lanes drop expired routes. Together with a route's lifetime, it
// keeps decrypted secrets in memory for a minute at most, except for attempts in flight.
const routeSweep = 10 * time.Second

// lane runs the schedule.Lane of one endpoint: it serializes the events, and performs the
// actions. A goroutine never holds the locks of two lanes, and takes Dispatcher.mu first.
type lane struct {
	d    *Dispatcher
	key  int64
	flow *fairshare.Flow[*lane]

	idleMinutes int                   // guarded by Dispatcher.mu
	expiredTo   storage.QueuePosition // where ExpireHeld continues; no other goroutine uses it

	mu    sync.Mutex
	state *schedule.Lane
	route *request.Route // compiled when a request needs it; nil otherwise
	timer *time.Timer
}

// newLane returns a lane that the fair scheduler does not know yet.
func (d *Dispatcher) newLane(e *surehook.Endpoint) *lane {
	l := &lane{d: d, key: e.Key}
	l.state = schedule.NewLane(laneNode{l}, d.policy(e), d.held(e))
	return l
}

// handle applies an event.
func (l *lane) handle(e schedule.Event) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stepLocked(e)
}

// stepLocked applies an event and starts its actions. None of them blocks.
func (l *lane) stepLocked(e schedule.Event) *schedule.Actions {
	d := l.d
	now := d.now()
	a := l.state.Step(now, e)
	for _, t := range a.Start {
		d.startTurn(l, t, l.routeLocked())
	}
	for i := range a.Discard {
		d.memory.drop(parcelOf(a.Discard[i].Payload).charge)
	}
	if len(a.Release) > 0 {
		d.release(l, a.Release)
	}
	if !a.WakeAt.IsZero() {
		l.setTimerLocked(a.WakeAt.Sub(now))
	}
	if a.QueueClaim != nil {
		d.claims.push(l, *a.QueueClaim)
	}
	if ending := a.EndRows; ending != nil {
		d.work.Go(func() { d.endRows(l, ending) })
	}
	if from := a.Expire; from != nil {
		d.work.Go(func() { d.expireBeforeResuming(l, *from) })
	}
	if a.RefundProbe {
		d.claims.refundProbe()
	}
	if a.Announce {
		d.opt.Announcer.Announce(l.key)
	}
	if a.Scan {
		d.Look()
	}
	return a
}

func (l *lane) setTimerLocked(wait time.Duration) {
	// In a synctest bubble, the caller would run a timer that is due already, which crashes the race detector.
	wait = max(wait, time.Nanosecond)
	if l.timer == nil {
		l.timer = time.AfterFunc(wait, func() { l.handle(schedule.TimerFired{}) })
	} else {
		l.timer.Reset(wait)
	}
}

// stopLocked applies Drain or Retire, after which the lane needs no timer.
func (l *lane) stopLocked(e schedule.Event) {
	if l.timer != nil {
		l.timer.Stop()
	}
	l.stepLocked(e)
}

func (l *lane) routeLocked() *request.Route {
	if l.route == nil || l.route.Expired(l.d.opt.Now()) {
		policy := l.state.Policy()
		l.route = l.d.sender.Compile(policy.Endpoint, policy.Timeout)
	}
	return l.route
}

func (l *lane) configureLocked(e *surehook.Endpoint) {
	l.route = nil
	l.d.noteState(e)
	l.stepLocked(schedule.Configured{Policy: l.d.policy(e), Held: l.d.held(e)})
}

// sweep lets an idle lane forget its secrets and old observations.
func (l *lane) sweep() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.stepLocked(schedule.Sweep{})
	if l.route != nil && l.route.Expired(l.d.opt.Now()) {
		l.route = nil
	}
}

// reserve returns the target of an event that is about to be stored.
func (l *lane) reserve(e *surehook.Endpoint, size int) storage.Target {
	l.mu.Lock()
	defer l.mu.Unlock()
	target := storage.Target{EndpointKey: e.Key, Inbox: e.Inbox, Ordered: e.Ordered}
	target.Remote = l.d.draining.Load() || !l.state.Sends(l.d.now())
	if !target.Remote && l.takesNewRowsLocked(e) {
		target.Owned = l.stepLocked(schedule.Reserve{Size: size}).Reserved
	}
	return target
}

// takesNewRowsLocked reports whether an append may claim rows for the lane. An ordered batch
// needs an ordinary claim, which also takes the following rows.
func (l *lane) takesNewRowsLocked(e *surehook.Endpoint) bool {
	if !e.Ordered {
		return true
	}
	return !l.state.Policy().Batch.Enabled()
}

func (l *lane) policy() *schedule.Policy {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.state.Policy()
}

func (l *lane) stats() LaneStats {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.d.now()
	s := l.state.Stats(now)
	s.Since = l.d.wallTime(s.Since, now)
	s.Until = l.d.wallTime(s.Until, now)
	return s
}

// wallTime converts a lane's time for display, in case the wall clock has stepped since then.
func (d *Dispatcher) wallTime(t, now time.Time) time.Time {
	if t.IsZero() {
		return t
	}
	step := d.opt.Now().Round(0).Sub(t) - now.Sub(t)
	return t.Add(step.Round(time.Second))
}

// dueAt, freed and ordered are what the recorder needs after it has stored an outcome.

func (l *lane) dueAt(class storage.Class, t time.Time) {
	l.handle(schedule.DueAt{Class: class, Time: t})
}
func (l *lane) freed()        { l.handle(schedule.Freed{}) }
func (l *lane) ordered() bool { return l.policy().Ordered }
