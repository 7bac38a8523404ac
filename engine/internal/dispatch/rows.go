package dispatch

import (
	"cmp"
	"slices"
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/request"
	"github.com/surehook/surehook/engine/internal/dispatch/schedule"
	"github.com/surehook/surehook/internal/core/event/accept"
	"github.com/surehook/surehook/internal/core/storage"
	"github.com/surehook/surehook/internal/core/wire/mcpevents"
)

const (
	endStep     = 1000 // rows that one transaction ends
	expireStep  = 1000 // rows that one transaction checks for expiry
	expireSteps = 5    // such transactions per minute and held lane
)

// Window returns the replay window at an endpoint, given the engine's.
func Window(w storage.Window, e *surehook.Endpoint) storage.Window {
	w.FromAcceptance = !request.Profile(e).WindowFromOccurrence
	return w
}

// release returns rows to the store. It does not wait for the recorder.
func (d *Dispatcher) release(l *lane, items []schedule.Item) {
	results := make([]result, len(items))
	for i := range items {
		results[i] = result{Outcome: storage.Outcome{Delivery: items[i].Delivery, Decision: surehook.DecisionRelease}, lane: l}
		d.memory.drop(parcelOf(items[i].Payload).charge)
	}
	d.work.Go(func() { d.recorder.putTogether(results) })
}

func (d *Dispatcher) recordWithoutAttempt(l *lane, row storage.Delivery, decision surehook.Decision) {
	d.recorder.put(result{Outcome: storage.Outcome{Delivery: row, Decision: decision}, lane: l})
}

// endRows performs schedule.Actions.EndRows.
func (d *Dispatcher) endRows(l *lane, e *schedule.Ending) {
	ended, err := d.store.EndDeliveries(d.ctx, storage.EndRequest{Endpoint: l.key, Code: e.Code, DueOnly: e.DueOnly, Discard: !e.DeadLetters,
		Limit: endStep, CountTypes: d.countsTypes(l.policy().Endpoint)})
	if e.DeadLetters {
		d.ended(e.Code, ended)
	}
	if err != nil {
		d.log.Warn("cannot move a disabled endpoint's deliveries to the dead letters; retrying", "endpoint", l.policy().ID, "error", err)
	}
	l.handle(schedule.RowsEnded{More: ended.Total >= endStep, Failed: err != nil})
	if err == nil && !e.DueOnly { // only then are none of the rows left
		d.dropIf(l, l.state.Finished)
	}
}

// expireBeforeResuming performs schedule.Actions.Expire. After an error, the lane asks for the same step again.
func (d *Dispatcher) expireBeforeResuming(l *lane, from storage.QueuePosition) {
	next, err := d.expire(l, from)
	if err != nil {
		if d.open.Err() == nil {
			d.log.Warn("cannot check held deliveries; retrying", "webhook_id", l.policy().ID, "error", err)
		}
		d.sleep(schedule.StoreRetry)
	}
	l.handle(schedule.Expired{Next: next, Failed: err != nil})
}

// ExpireHeld continues each held lane's pass over its rows, so that deliveries do not wait
// beyond their replay window. One node calls it once a minute.
func (d *Dispatcher) ExpireHeld() (failure error) {
	for _, l := range d.all() {
		l.mu.Lock()
		held := l.state.Held()
		l.mu.Unlock()
		if !held {
			continue
		}
		for range expireSteps {
			next, err := d.expire(l, l.expiredTo)
			if err != nil {
				failure = err
				break
			}
			l.expiredTo = next
			if next == (storage.QueuePosition{}) {
				break
			}
		}
	}
	return failure
}

// HoldWindow returns how long an endpoint's held deliveries are kept.
func (d *Dispatcher) HoldWindow(e *surehook.Endpoint) storage.Window {
	return d.holdWindow(d.policy(e))
}

func (d *Dispatcher) holdWindow(p *schedule.Policy) storage.Window {
	return p.HoldWindow(Window(d.opt.Window(), p.Endpoint))
}

// expire checks some rows after a position, and returns where to continue. The zero
// position is the end.
func (d *Dispatcher) expire(l *lane, from storage.QueuePosition) (storage.QueuePosition, error) {
	policy := l.policy()
	window := d.holdWindow(policy)
	reliable, err := d.agesReliable(cmp.Or(window.Most, window.Kept))
	if err != nil {
		return from, err
	}
	if !reliable {
		return storage.QueuePosition{}, nil
	}
	ended, next, err := d.store.ExpireDeliveries(d.open, storage.ExpireRequest{Endpoint: l.key, Window: window, After: from,
		Limit: expireStep, CountTypes: d.countsTypes(policy.Endpoint)})
	if err != nil {
		return from, err
	}
	if ended.Total > 0 {
		d.ended(surehook.EventUnavailable, ended)
		d.opt.Expired(l.key, ended.Total)
	}
	return next, nil
}

// agesReliable reports whether an event that appears older than a limit really is: the clock
// is trusted, and no event within the limit was stored by a clock that was behind.
func (d *Dispatcher) agesReliable(limit time.Duration) (bool, error) {
	reading, err := d.opt.Clock.Verify(d.open)
	if err != nil || !reading.Trusted() {
		return false, err
	}
	if d.opt.Backdating == nil {
		return true, nil
	}
	backdating, err := d.opt.Backdating(d.open, reading.Now.Add(-limit))
	if err != nil {
		return false, err
	}
	return backdating == 0, nil
}

// outlived is schedule.Policy.Outlived, except that a delivery is still sent if its age
// is in doubt. A sentinel's end never waits. A damaged event is never sent.
func (d *Dispatcher) outlived(p *schedule.Policy, row *storage.Delivery, ev *surehook.Event) (surehook.Code, string) {
	if ev.Damaged != "" {
		d.log.Error("a stored event is damaged; its delivery becomes a dead letter", "event_id", ev.ID, "tenant", ev.Tenant, "column", ev.Damaged, "webhook_id", p.ID)
		return surehook.EventDamaged, storage.DamageReason(ev)
	}
	if ev.Type == surehook.TypeAudit && row.FirstAttempt == 1 && !row.Manual && slices.Contains(ev.Subjects, accept.ForgeableSubject) {
		return surehook.LogForgeable, "a client can add lines to the log that this event is from; review the event before you replay it"
	}
	if mcpevents.Is(p.Endpoint) {
		return d.subscriptionRefusal(p.Endpoint, ev)
	}
	code, reason := p.Outlived(row, ev, d.opt.StoreNow())
	if code != surehook.EventUnavailable {
		return code, reason
	}
	maxAge := p.HoldWindow(storage.Window{}).Most
	if reliable, _ := d.agesReliable(maxAge); !reliable { // an error leaves the age in doubt
		return surehook.OK, ""
	}
	return code, reason
}
