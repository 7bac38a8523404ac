package schedule

import (
	"time"

	"golang.org/x/time/rate"

	"github.com/surehook/surehook/internal/core/storage"
)

// WaitReason says why a lane is not sending its due deliveries.
type WaitReason string

// The reasons for a lane to wait, with the event that ends each.
const (
	WaitPaused      WaitReason = "paused"          // the endpoint is paused: Configured
	WaitHeld        WaitReason = "held"            // it is suspended or untested, or the node has a fault: HoldChanged, Expired, FaultEnded
	WaitBreaker     WaitReason = "breaker"         // the circuit breaker allows only probes: TimerFired, TurnEnded
	WaitRetryAfter  WaitReason = "retry_after"     // the receiver asked for a pause: TimerFired
	WaitRateLimit   WaitReason = "rate_limit"      // the endpoint's rate limit is reached: TimerFired
	WaitConcurrency WaitReason = "concurrency"     // its concurrency limit is reached: TurnEnded, TimerFired
	WaitCapacity    WaitReason = "server_capacity" // it has its share of the node's requests in flight: Granted, TimerFired
	WaitMemory      WaitReason = "memory"          // it has its share of the node's bytes in flight: Granted
	WaitBatch       WaitReason = "batch"           // the batch is not full yet: TimerFired, or the next row
	WaitStore       WaitReason = "store"           // the database is slow or unavailable: TimerFired

	waitNoWork WaitReason = "no_work" // this node has nothing to send; it is never reported
)

const (
	leaseRetry    = time.Second            // until a lane checks again whether the lease was renewed
	recorderRetry = 250 * time.Millisecond // until a lane checks again whether the recorder has caught up

	// retryShare: when both classes are waiting, retries get one start in this many.
	// They also leave this fraction of the concurrency limit free for first attempts.
	retryShare = 4
	// After a first attempt, retries leave that fraction free for this long. An adaptive
	// limit needs it for less time, because a steady event can exceed it.
	adaptiveHeadroomFor = time.Minute
	cappedHeadroomFor   = time.Hour

	// scheduleGrace is how long a due retry with a fixed schedule waits for the limiter. A busy
	// receiver usually frees a request in that time, and would reject a retry beyond its limit.
	scheduleGrace = 250 * time.Millisecond
	// scheduleMissed is the delay from which such a retry is part of a backlog, as after a
	// restart or a pause. Sending a backlog at once would not restore its schedule.
	scheduleMissed = time.Minute
)

// role is this node's part in sending to the endpoint.
type role int

const (
	roleNone    role = iota // its part of the cap is zero, or the endpoint is paused or pulled
	roleStandby             // it leaves a limited receiver to the home node for a while
	roleSender
)

// gate decides whether a delivery may start. Its check method has all the reasons to wait.
type gate struct {
	*env
	*control
	queue   *queue
	hold    hold
	account account

	role       role
	rate       *rate.Limiter // nil without a rate limit
	sinceRetry int           // first attempts started since the last retry
}

// check returns why the next delivery of a backlog must wait, or "" if it may start. until
// is when to check again; it is zero if an event other than the timer ends the wait.
// It changes nothing, so its result is also the waiting reason that users see.
func (g *gate) check(b *backlog) (reason WaitReason, until time.Time) {
	allowed, nextProbe := g.breaker.Allow(g.now, b.retry())
	switch {
	case g.policy.paused:
		return WaitPaused, time.Time{}
	case g.hold.active():
		return WaitHeld, time.Time{}
	case !allowed && !b.hasPriority():
		return WaitBreaker, nextProbe
	case g.breaker.Restricts(b.retry()) && len(b.items) == 0: // the probe is not claimed yet
		return WaitBreaker, time.Time{}
	case g.paused(g.now):
		return g.pauseReason, g.pausedUntil
	case g.role != roleSender, b.idle():
		return waitNoWork, time.Time{}
	case g.awaitsBatch(b):
		return WaitBatch, b.gathered.readyAt
	case g.awaitsPacing(b):
		return WaitRetryAfter, earliest(g.limiter.NotBefore(), g.graceEnd(b))
	case !g.hasSlot(b):
		return WaitConcurrency, g.graceEnd(b)
	}
	return g.account.refusal, time.Time{}
}

// mayStart is check for a lane that wants to send. It sets the timer for the end of the wait.
func (g *gate) mayStart(b *backlog) bool {
	if len(b.items) == 0 {
		return false
	}
	if g.ready(b) {
		g.consultLimiter(b)
	}
	reason, until := g.check(b)
	g.wake(until)
	return reason == ""
}

// consultLimiter tells the limiter that a request is waiting, which may raise the limit.
// Pacing applies only to a request with a slot, because a response may still cancel it.
func (g *gate) consultLimiter(b *backlog) {
	if !g.hasSlot(b) {
		g.wake(g.limiter.Blocked(g.now))
	}
	if g.hasSlot(b) {
		g.applyPacing()
	}
}

// admit takes what a request of this size needs from the lease, the node and the rate limit.
// If something is missing, check reports it from then on.
func (g *gate) admit(lease *storage.Lease, size int) bool {
	switch {
	case !lease.Lasts(g.now, g.policy.Timeout+LeaseMargin):
		// The row stays queued: if the lease is renewed after all, nobody else would free it.
		g.pause(g.now.Add(leaseRetry), WaitStore)
	case g.node.RecorderLate(g.now):
		g.pause(g.now.Add(recorderRetry), WaitStore)
	case g.account.acquire(size, g.queue.running()):
		return g.takeRateToken(lease)
	}
	return false
}

// takeRateToken reports whether the rate limit allows a request, and otherwise pauses the lane.
func (g *gate) takeRateToken(lease *storage.Lease) bool {
	if g.rate == nil {
		return true
	}
	perSecond := g.policy.Limits.Rate
	// If one node has the whole cap, it also has the whole rate.
	if n := len(senders(lease, g.policy.Key)); n > 1 && g.policy.concurrency >= n {
		perSecond /= float64(n)
	}
	if g.rate.Limit() != rate.Limit(perSecond) {
		g.rate.SetLimitAt(g.now, rate.Limit(perSecond))
		g.rate.SetBurstAt(g.now, burst(perSecond))
	}
	token := g.rate.ReserveN(g.now, 1)
	wait := token.DelayFrom(g.now)
	if wait <= 0 {
		return true
	}
	token.CancelAt(g.now)
	g.pause(g.now.Add(wait), WaitRateLimit)
	return false
}

func newRateLimiter(perSecond float64) *rate.Limiter {
	if perSecond <= 0 {
		return nil
	}
	return rate.NewLimiter(rate.Limit(perSecond), burst(perSecond))
}

func burst(perSecond float64) int { return max(int(perSecond), 1) }

// maximum returns how many requests this node may ever have in flight.
func (g *gate) maximum(lease *storage.Lease) int {
	switch {
	case g.policy.paused, g.policy.Pulled():
		return 0
	case g.policy.adaptive:
		return g.policy.concurrency
	}
	return share(lease, g.policy.Key, g.policy.concurrency)
}

// assignRole gives the limiter this node's part of the endpoint's concurrency.
func (g *gate) assignRole(lease *storage.Lease) {
	maximum := g.maximum(lease)
	if maximum == 0 {
		g.role = roleNone
		return
	}
	nodes := max(len(senders(lease, g.policy.Key)), 1)
	g.limiter.Configure(g.policy.limiterConfig(maximum, nodes, g.secondary(lease)))
	g.role = roleSender
	if g.standingBy(g.now) {
		g.role = roleStandby
	}
}

// secondary reports whether this node may leave the endpoint to another one, its home node.
func (g *gate) secondary(lease *storage.Lease) bool {
	sharing := senders(lease, g.policy.Key)
	if len(sharing) <= 1 || !g.policy.defaults.Announces {
		return false
	}
	return home(sharing, g.policy.Key) != lease.Epoch
}

// announce tells the other nodes about due rows that only this node knows of, if this
// node will not send them.
func (g *gate) announce() {
	faulted := g.policy.defaults.Announces && g.hold.faulted(g.now)
	g.actions.Announce = faulted || g.standingBy(g.now)
}

// applyPacing turns the limiter's pacing into a pause of the whole lane. A fixed schedule
// must keep its retries going, so it uses awaitsPacing instead.
func (g *gate) applyPacing() {
	if next := g.limiter.NotBefore(); next.After(g.now) && !g.policy.profile.FixedSchedule {
		g.pause(next, WaitRetryAfter)
	}
}

func (g *gate) awaitsPacing(b *backlog) bool {
	if !g.policy.profile.FixedSchedule || b.hasPriority() {
		return false
	}
	return g.limiter.NotBefore().After(g.now) && !g.overridesLimiter(b)
}

// awaitsBatch reports whether the queued rows are waiting for more to fill a batch.
func (g *gate) awaitsBatch(b *backlog) bool {
	batcher := g.queue.batcher
	switch {
	case batcher == nil, b.hasPriority():
		return false
	case g.breaker.Restricts(b.retry()):
		return false // a probe is claimed alone
	}
	return batcher.waits(b, g.account.responsive())
}

// ready reports whether a backlog has the rows for a request.
func (g *gate) ready(b *backlog) bool { return len(b.items) > 0 && !g.awaitsBatch(b) }

// hasSlot reports whether the concurrency limit lets some row of a backlog start.
func (g *gate) hasSlot(b *backlog) bool { return g.belowLimit(b) || g.admitsNewest(b) }

// belowLimit reports whether the concurrency limit allows one more attempt of a class.
func (g *gate) belowLimit(b *backlog) bool {
	running := g.queue.running()
	limit := g.limiter.Limit()
	switch {
	case b.hasPriority():
		return g.belowCap()
	case g.hasScheduleAllowance(b):
		return true
	case running >= limit:
		return false
	}
	return running < limit-g.headroom(b, limit) || g.retriesTurn()
}

// headroom returns how much of the limit a class must leave free.
func (g *gate) headroom(b *backlog, limit int) int {
	if !b.retry() {
		return 0
	}
	keepFor := cappedHeadroomFor
	if g.policy.adaptive {
		keepFor = adaptiveHeadroomFor
	}
	if g.now.Sub(g.queue.first.lastStart) >= keepFor {
		return 0
	}
	return min(max(limit/retryShare, 1), limit-1)
}

// admitsNewest reports whether the last row of a backlog may start beyond the limit.
func (g *gate) admitsNewest(b *backlog) bool {
	switch {
	case len(b.items) == 0, !g.policy.adaptive, b.hasPriority():
		return false
	case g.queue.batcher != nil:
		return false // the rate of new events says nothing about the rate of requests
	}
	return b.items[len(b.items)-1].onTime(g.now) && g.limiter.AdmitsSteady()
}

// choose picks one of the backlogs that may start, or nil.
func (g *gate) choose(first, retries bool) *backlog {
	switch {
	case retries && (!first || g.retriesTurn()):
		return &g.queue.retries
	case first:
		return &g.queue.first
	}
	return nil
}

func (g *gate) retriesTurn() bool {
	switch {
	case g.hasScheduledRetry():
		return true
	case g.breaker.ProbesFirstAttempts():
		return false
	}
	return g.sinceRetry >= retryShare-1 && g.queue.retries.running < max(g.limiter.Limit()/retryShare, 1)
}

// next returns the index of the row to start. mayStart must have allowed one.
func (g *gate) next(b *backlog) int {
	if !g.belowLimit(b) {
		return len(b.items) - 1
	}
	return b.next(g.newestFirst(b))
}

func (g *gate) newestFirst(b *backlog) bool { return !b.retry() && g.breaker.PrefersNewest() }

// The remaining rules are for profiles whose retry schedule is a contract (profile.FixedSchedule).
// Their breaker never opens, and the limiter controls the load through first attempts.
// A retry still waits for the endpoint's cap and rate, and for its tenant's fair share.

// hasScheduledRetry reports whether the next queued retry has a fixed schedule to keep.
func (g *gate) hasScheduledRetry() bool {
	retries := g.queue.retries.items
	if !g.policy.profile.FixedSchedule || len(retries) == 0 {
		return false
	}
	startsReplay := retries[0].Attempt < retries[0].FirstAttempt
	return !startsReplay && g.storeTime().Sub(retries[0].Due) < scheduleMissed
}

// graceEnd returns when the next row of a backlog will override the limiter. It is zero if
// the row never does, or does already.
func (g *gate) graceEnd(b *backlog) time.Time {
	if !b.retry() || !g.hasScheduledRetry() {
		return time.Time{}
	}
	if end := g.local(b.items[0].Due).Add(scheduleGrace); g.now.Before(end) {
		return end
	}
	return time.Time{}
}

// overridesLimiter reports whether the next row of a backlog is a scheduled retry whose grace has ended.
func (g *gate) overridesLimiter(b *backlog) bool {
	if g.limiter.PilesUp(g.now) {
		return false // the receiver would not serve it sooner
	}
	return b.retry() && g.hasScheduledRetry() && g.graceEnd(b).IsZero()
}

// hasScheduleAllowance reports whether a fixed schedule lets an attempt start although
// the requests in flight have reached the limit.
func (g *gate) hasScheduleAllowance(b *backlog) bool {
	switch {
	case !g.policy.profile.FixedSchedule:
		return false
	case !g.belowCap():
		return false
	case b.retry():
		return g.overridesLimiter(b)
	}
	// Retries that hang would otherwise keep new events from a receiver for their whole schedule.
	return g.down(g.now) && b.running < g.limiter.Limit()
}

// earliest returns the earlier of two times, and ignores a zero b.
func earliest(a, b time.Time) time.Time {
	if !b.IsZero() && b.Before(a) {
		return b
	}
	return a
}
