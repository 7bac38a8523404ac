// Package schedule decides what happens to the deliveries of one endpoint on one node:
// which ones start, what is claimed from the store, when to wake, and why a delivery waits.
//
// A Lane takes an Event and returns Actions. It has no clock, goroutines, locks or I/O, so
// the same events at the same times give the same actions. Its caller makes one call at a
// time, performs the actions, and reports their results as further events.
//
// The invariant: while the endpoint may be sent to, a due delivery that the lane knows of
// always has a running request, a claim, a timer or a requested grant that will advance it.
// Waiting writes nothing to the store.
//
// A lane has four parts, and each uses only those before it: batcher and queue hold the
// rows, gate decides whether one may start, and claimer decides what to fetch.
package schedule

import (
	"time"

	"github.com/surehook/surehook"
	"github.com/surehook/surehook/engine/internal/dispatch/breaker"
	"github.com/surehook/surehook/engine/internal/dispatch/limiter"
	"github.com/surehook/surehook/internal/core/storage"
)

// isolatedWait is how long an isolated row may wait in a paused lane. Other lanes
// retry their own isolated rows about this often.
const isolatedWait = time.Second

type laneState int

const (
	laneActive  laneState = iota
	laneEnding            // Actions.EndRows is running
	laneRetired           // the node has dropped the lane
)

// Lane is the scheduling state of one endpoint. It must not be copied.
type Lane struct {
	env
	state   laneState
	queue   queue
	gate    gate
	claimer claimer
	blocked LastBlock
}

// NewLane returns an empty lane. It makes no call to node that changes anything.
func NewLane(node Node, policy *Policy, held bool) *Lane {
	l := &Lane{env: env{node: node, policy: policy}}
	l.queue = queue{env: &l.env, first: backlog{class: storage.FirstAttempts}, retries: backlog{class: storage.Retries}, prefetch: prefetch{rows: queueStart}}
	l.gate = gate{env: &l.env, control: &control{}, queue: &l.queue, hold: hold{env: &l.env}, account: account{env: &l.env},
		rate: newRateLimiter(policy.Limits.Rate)}
	l.claimer = claimer{env: &l.env, queue: &l.queue, gate: &l.gate}
	l.gate.breaker.SetSchedule(policy.serialSchedule)
	l.gate.hold.set(held)
	l.gate.assignRole(new(node.Lease())) // the queue's depth follows the limit
	l.queue.resetBatcher()
	return l
}

// Step applies an event. The result is valid until the next step. now is from a monotonic
// clock, and so is Actions.WakeAt. The times in events are from the store's clock.
func (l *Lane) Step(now time.Time, event Event) *Actions {
	l.setNow(now)
	l.actions.reset()
	if informs(event) {
		l.claimer.informed = true
	}
	switch e := event.(type) {
	case Reserve:
		l.actions.Reserved = l.reserve(e.Size)
	case Push:
		l.push(e)
	case Stepped:
		l.stepped(e)
	case Responded:
		l.responded(e)
	case TurnEnded:
		l.turnEnded(e.Turn)
	case BatchResponded:
		l.batchResponded(e)
	case Abandoned:
		l.learn(e.Turn, feedback{})
	case Faulted:
		l.faulted(e.Turn)
	case FaultEnded:
		l.faultEnded()
	case Recalled:
		l.queue.releaseCanceled(e.Canceled)
		l.advanceIfWaiting()
	case Unreserve:
		l.queue.first.reserved--
		l.advanceIfWaiting() // a claim may have been waiting for the reserved space
	case Stored:
		l.stored(e.Class)
	case Freed:
		l.queue.markDue(storage.AnyClass)
		l.gate.announce()
		l.advance()
	case DueAt:
		l.gate.breaker.Rescheduled(e.Event, l.local(e.Time))
		l.dueAt(e.Class, e.Time)
	case Scanned:
		l.scanned(e.Due)
	case Prioritized:
		l.prioritize(e)
	case ClaimTurn:
		l.claimTurn(e)
	case Claimed:
		l.claimer.finish(e)
		l.rowsAdded()
	case ClaimFailed:
		l.claimer.failed()
		l.advanceIfWaiting()
	case RowsEnded:
		l.rowsEnded(e)
	case Expired:
		l.expired(e)
	case Configured:
		l.configure(e)
	case HoldChanged:
		l.holdChanged(e.Held)
	case TimerFired:
		l.timerFired()
	case Granted:
		l.gate.account.returnSpare()
		l.gate.account.spare = e.Grant
		l.advance()
	case Sweep:
		l.gate.limiter.Expire(now)
	case Drain:
		l.queue.releaseAll()
	case Retire:
		l.state = laneRetired
		l.timer = time.Time{}
	}
	return &l.actions
}

// informs reports whether an event can tell a lane something that the other nodes' scans do not.
func informs(event Event) bool {
	switch event.(type) {
	case Scanned, TimerFired, ClaimTurn, Sweep:
		return false
	}
	return true
}

// advance does everything that the lane's state allows.
func (l *Lane) advance() {
	lease := l.node.Lease()
	l.gate.account.refusal = ""
	switch {
	case l.state == laneRetired:
		l.actions.Scan = true // a drain does not know this lane, so nothing may start from it
	case l.draining():
	case lease.Generation != l.node.Generation(): // the store may have lost the endpoint; Freed follows the reload
	case !l.policy.live:
		l.endRows()
	default:
		l.send(&lease)
	}
	if !l.claimer.pending() {
		l.gate.account.returnSpare()
	}
}

// advanceIfWaiting skips advance for an idle lane. The lane of a deleted endpoint
// ends its rows once more, after which the node can drop it.
func (l *Lane) advanceIfWaiting() {
	if l.policy.Deleted {
		l.queue.markDue(storage.AnyClass)
	}
	if l.queue.waiting() || l.gate.account.spare != nil {
		l.advance()
	}
}

// rowsAdded follows rows that may arrive after the Drain event.
func (l *Lane) rowsAdded() {
	if l.draining() {
		l.queue.releaseAll()
	}
	l.advanceIfWaiting()
}

// send is advance for a live endpoint.
func (l *Lane) send(lease *storage.Lease) {
	g := &l.gate
	g.assignRole(lease)
	if g.role == roleStandby {
		l.wake(g.limiter.StandbyUntil())
	}
	if g.hold.faulted(l.now) {
		l.wake(g.hold.faultUntil)
	}
	if g.role != roleSender || g.hold.active() {
		l.blocked.at = l.storeTime()
		l.queue.releaseAll()
		return
	}
	g.applyPacing()
	wasPaused := g.paused(l.now) // checked first, because a rate limit pauses the lane after every start
	if g.breaker.Restricts(false) || (wasPaused && g.pauseReason != WaitStore) {
		l.blocked.at = l.storeTime()
	}
	if l.queue.batcher != nil {
		l.queue.batcher.regather()
	}
	l.startAttempts(lease)
	l.evict(&l.queue.first)
	l.evict(&l.queue.retries)
	if g.paused(l.now) {
		l.wake(g.pausedUntil)
	}
	if !wasPaused {
		l.claimer.refill()
	}
}

// startAttempts starts queued deliveries until all of them must wait.
func (l *Lane) startAttempts(lease *storage.Lease) {
	g := &l.gate
	for {
		b := g.nextBacklog()
		if b == nil {
			return
		}
		i := g.next(b)
		it := &b.items[i]
		if it.Epoch != lease.Epoch {
			l.queue.discard(b, i)
			continue
		}
		size := it.Payload.Size()
		if l.queue.batcher != nil {
			size = l.queue.batcher.requestSize(b, it)
		}
		if !g.admit(lease, size) {
			return
		}
		l.start(b, l.queue.take(b, i))
	}
}

func (l *Lane) start(b *backlog, it Item) {
	g := &l.gate
	it.priority = false // a batch may return the row to the queue
	t := &Turn{Item: it, Policy: l.policy, Started: l.now, Grant: g.account.use(), backlog: b, control: g.control}
	t.MayHang = l.queue.running() > 0 && !g.account.responsive()
	l.queue.prefetch.eventSize = it.Payload.Size()
	if l.queue.batcher != nil {
		t.Batch = l.queue.batcher.takeBatch(b, &t.Item)
	} else if len(b.items) == 0 {
		l.queue.prefetch.drained()
	}
	t.ticket = g.begin(l.now, &t.Delivery, b.class, it.onTime(l.now) && t.Batch == nil)
	b.running++
	b.lastStart = l.now
	g.sinceRetry++
	if b.retry() {
		g.sinceRetry = 0
	}
	l.actions.Start = append(l.actions.Start, t)
}

// evict releases the rows that should not wait in memory.
func (l *Lane) evict(b *backlog) {
	if len(b.items) == 0 {
		return
	}
	allowed, _ := l.gate.breaker.Allow(l.now, b.retry())
	switch {
	case !allowed: // the next probe is chosen when it is due
		l.queue.releaseIf(b, lacksPriority)
	case b.items[0].isolated && l.gate.paused(l.now.Add(isolatedWait)): // other lanes are waiting for it
		l.queue.releaseIf(b, func(it *Item) bool { return it.isolated })
	case l.node.Memory().exceeded():
		l.queue.releaseLarge(b)
	}
}

// endRows ends the rows of a disabled or deleted endpoint. The inbox of a disabled
// endpoint can still be pulled, so it keeps them.
func (l *Lane) endRows() {
	l.queue.releaseAll()
	switch {
	case !l.queue.due(), l.state == laneEnding:
	case l.policy.Pulled() && !l.policy.Deleted:
	default:
		l.state = laneEnding
		l.queue.clearDue()
		l.actions.EndRows = l.policy.ending()
	}
}

func (l *Lane) rowsEnded(e RowsEnded) {
	l.state = laneActive
	if e.Failed {
		l.queue.expect(storage.AnyClass, l.now.Add(StoreRetry))
	} else if e.More {
		l.queue.markDue(storage.AnyClass)
	}
	l.advance() // rows may have been freed meanwhile, or the endpoint enabled again
}

func (l *Lane) reserve(size int) bool {
	b := &l.queue.first
	switch {
	case l.state == laneRetired, l.draining():
		return false
	case !l.policy.live, l.gate.hold.active(), l.gate.breaker.Restricts(false):
		return false
	case !l.claimer.hasPlace():
		return false
	case !l.node.Memory().fits(b.occupied(), size, l.gate.account.responsive()):
		return false
	}
	b.reserved++
	return true
}

func (l *Lane) push(e Push) {
	l.queue.first.reserved--
	l.queue.add(&l.queue.first, Item{Delivery: e.Delivery, Payload: e.Payload, arrival: l.gate.arrive(l.now)}, nil)
	l.advance()
}

func (l *Lane) stored(class storage.Class) {
	l.gate.arrive(l.now)
	if l.queue.batcher != nil {
		l.queue.batcher.unclaimed++
	}
	l.queue.markDue(class)
	l.advance()
}

// dueAt notes when a row will be due. The rows of a deleted endpoint end at once.
func (l *Lane) dueAt(class storage.Class, t time.Time) {
	if l.policy.Deleted {
		l.advanceIfWaiting()
		return
	}
	l.queue.expect(class, l.local(t))
}

func (l *Lane) scanned(due time.Time) {
	switch {
	case !l.policy.live:
		l.dueAt(storage.AnyClass, due)
	case l.gate.standingBy(l.now):
		// Every node scans for itself, so these rows are not announced to the home node.
		// A scan follows each change of membership, which may have made this node the home.
		l.queue.markDue(storage.AnyClass)
		l.advance()
	case l.gate.probesOnlyRetries():
		l.dueAt(storage.Retries, due) // the probe's claim also looks for first attempts
	default:
		l.dueAt(storage.AnyClass, due)
	}
}

func (l *Lane) timerFired() {
	l.timer = time.Time{}
	if l.queue.expectedDue() {
		l.gate.announce()
	}
	l.advance()
}

func (l *Lane) claimTurn(e ClaimTurn) {
	l.claimer.inQueue[e.Kind] = false
	if l.claimer.running != nil {
		return
	}
	if !l.claimer.begin(e) {
		l.advanceIfWaiting()
	}
}

func (l *Lane) holdChanged(held bool) {
	before := l.gate.hold.state
	l.gate.hold.set(held)
	if l.gate.hold.state != before {
		l.advance()
	}
}

func (l *Lane) faulted(t *Turn) {
	l.learn(t, feedback{})
	if t.Policy == l.policy { // a newer configuration may have corrected it
		l.gate.hold.faultUntil = l.now.Add(FaultRetry)
	}
	l.advance()
}

func (l *Lane) faultEnded() {
	l.gate.hold.faultUntil = time.Time{}
	l.advance()
}

func (l *Lane) expired(e Expired) {
	if l.gate.hold.expired(e) {
		if l.policy.adaptive && l.policy.Limits.InitialConcurrency == 0 { // nobody has said what the receiver can take
			l.gate.limiter.StartSlowly(l.now)
		}
		l.queue.markDue(storage.AnyClass)
		l.advance()
	}
}

func (l *Lane) configure(e Configured) {
	old := l.policy
	l.policy = e.Policy
	if !l.policy.sameReceiver(old) {
		l.gate.control = &control{}
	}
	l.gate.breaker.SetSchedule(l.policy.serialSchedule)
	if old.Limits.Rate != l.policy.Limits.Rate {
		l.gate.rate = newRateLimiter(l.policy.Limits.Rate)
		l.gate.pausedUntil = time.Time{} // the pause was computed from the old rate
	}
	if old.Batch != l.policy.Batch && !l.draining() {
		l.queue.releaseAll() // the queued rows were gathered for the old settings
		l.queue.resetBatcher()
	}
	l.gate.hold.set(e.Held)
	l.gate.hold.faultUntil = time.Time{}
	// The store may have rows to end, or rows that waited for the endpoint or for each other.
	unblocked := !old.live || old.paused || (old.Ordered && !l.policy.Ordered)
	if (unblocked || !l.policy.live) && l.node.Phase() != Starting {
		l.queue.markDue(storage.AnyClass)
	}
	l.advance()
}

func (l *Lane) responded(e Responded) {
	t := e.Turn
	l.actions.Outcome = t.Policy.outcome(t.Delivery, e.Attempt, l.verdict(t, e.Attempt, e.RetryAfter))
	f := t.Policy.feedback(e.Attempt, e.RetryAfter)
	failed := f.health == breaker.Failed || f.health == breaker.Unavailable
	if !failed || t.Policy.serialSchedule == 0 {
		l.learn(t, f)
		return
	}
	// Ordinary probes soon find a good event among bad ones. Serial probes could take many schedules.
	if t.control.badEvents.explain(l.now, f.status) {
		f.health = breaker.BadEvent
	}
	l.learn(t, f)
	if !t.Last { // a resend has no schedule
		t.control.breaker.Follow(l.now, t.Policy.failure(&l.actions.Outcome))
	}
}

func (l *Lane) batchResponded(e BatchResponded) {
	t := e.Turn
	v := l.verdict(t, e.Attempts[0], e.RetryAfter)
	// With the same jitter, rows that fail together are retried together.
	if t.trial != nil {
		v.jitter = t.trial.jitter
	} else {
		v.jitter = fixedJitter(l.node.Random())
	}
	outcomes := t.Batch.outcomes(e.Attempts, v)
	l.learn(t, t.Policy.feedback(e.Attempts[0], e.RetryAfter))
	l.actions.Settled = t.Batch.settle(outcomes, v, l.gate.control)
}

func (l *Lane) verdict(t *Turn, a *surehook.Attempt, retryAfter time.Duration) verdict {
	overloaded := t.Policy.allowsOverloadRetries() && t.control.servesOthers(l.now, a, retryAfter)
	return verdict{retryAfter: retryAfter, overloaded: overloaded, jitter: l.node}
}

// learn passes the feedback of a request to the limiter, the breaker and the lane's estimates.
func (l *Lane) learn(t *Turn, f feedback) {
	if f.load != limiter.Ignored {
		l.gate.account.responded(l.now.Sub(t.Started), f.timedOut)
		l.queue.prefetch.done(f.load == limiter.Succeeded)
	}
	l.actions.RefundProbe = t.ticket.probe.Probe && f.health == breaker.Up
	t.control.end(l.now, t.ticket, f)
	if f.pause > 0 && t.control == l.gate.control {
		l.gate.pause(l.now.Add(f.pause), WaitRetryAfter)
		l.wake(l.gate.pausedUntil)
	}
}

func (l *Lane) turnEnded(t *Turn) {
	t.backlog.running--
	if t.Batch == nil {
		l.advanceIfWaiting()
		return
	}
	l.actions.Release = t.Batch.released
	l.queue.requeue(t.backlog, t.Batch.Unsent())
	l.rowsAdded()
}
