package dispatch

import (
	"time"

	"github.com/surehook/surehook"
)

const (
	leaseMargin   = 5 * time.Second        // that a lease must outlast an attempt's time-out by
	leaseRetry    = time.Second            // until a lane looks again whether the lease was renewed
	recorderRetry = 250 * time.Millisecond // until a lane checks again whether the recorder has caught up

	// retryShare: when both classes are waiting, retries get one start in this many.
	// They also leave this fraction of the concurrency limit free for first attempts.
	retryShare = 4
)

// turn is an attempt in flight, with its registrations in the lane's policies.
type turn struct {
	item
	route   *route
	backlog *backlog
	started time.Time
	grant   *grant
	control *control // replaced in the lane when the endpoint's URL changes
	ticket  ticket
	mayHang bool // the endpoint has other requests in flight, and no recent response
}

// startAttempts starts queued deliveries until a limit is reached. Callers hold mu.
func (l *lane) startAttempts(now time.Time, lease *surehook.Lease) {
	for {
		b := l.choose(l.mayStart(now, &l.first), l.mayStart(now, &l.retries))
		if b == nil {
			return
		}
		i := l.next(now, b)
		switch it := &b.items[i]; {
		case it.Epoch != lease.Epoch: // the row was freed when its epoch ended
			l.drop(l.take(b, i))
			b.due = true
		case !lease.Lasts(now, l.route.timeout+leaseMargin):
			// The row stays: if the lease is renewed after all, nobody else will free
			// it; and if not, its epoch is over and it is dropped above.
			l.pause(now.Add(leaseRetry), WaitStore)
		case l.d.recorder.late(now):
			l.pause(now.Add(recorderRetry), WaitStore)
		case l.acquire(now, l.requestSize(b, it)) && l.paced(now):
			l.start(now, b, l.take(b, i))
		default:
			return
		}
	}
}

// choose picks one of the backlogs that are ready, or nil.
func (l *lane) choose(first, retries bool) *backlog {
	switch {
	case retries && (!first || l.retriesTurn()):
		return &l.retries
	case first:
		return &l.first
	}
	return nil
}

func (l *lane) retriesTurn() bool {
	if l.hasScheduledRetry() {
		return true
	}
	return l.sinceRetry >= retryShare-1 && l.retries.running < max(l.limiter.Limit()/retryShare, 1)
}

func (l *lane) newestFirst(b *backlog) bool { return !b.retry() && l.breaker.PrefersNewest() }

func (l *lane) mayStart(now time.Time, b *backlog) bool {
	if !l.ready(now, b) {
		return false
	}
	if !l.belowLimit(now, b) && !l.admitsNewest(now, b) {
		if again := l.limiter.Blocked(now); !again.IsZero() {
			l.wake(again)
		}
		if !l.belowLimit(now, b) {
			return false
		}
	}
	return !l.paused(now) && !l.awaitsPacing(now, b) && l.breakerAllows(now, b)
}

// admitsNewest reports whether the last row of a backlog may start beyond the limit.
func (l *lane) admitsNewest(now time.Time, b *backlog) bool {
	if l.route.Batch.Enabled() {
		return false // the rate of new events says nothing about the rate of requests
	}
	return l.route.adaptive && b.items[len(b.items)-1].onTime(now) && l.limiter.AdmitsSteady()
}

// next returns the index of the row to start. mayStart must have allowed one.
func (l *lane) next(now time.Time, b *backlog) int {
	if !l.belowLimit(now, b) {
		return len(b.items) - 1
	}
	return b.next(l.newestFirst(b))
}

// belowLimit reports whether the concurrency limit allows one more attempt of a class.
func (l *lane) belowLimit(now time.Time, b *backlog) bool {
	if l.hasScheduleAllowance(now, b) {
		return true
	}
	limit, headroom := l.limiter.Limit(), 0
	if b.retry() && now.Sub(l.first.lastStart) < l.headroomFor() {
		headroom = min(max(limit/retryShare, 1), limit-1)
	}
	return l.running() < limit-headroom || (l.running() < limit && l.retriesTurn())
}

// headroomFor returns how long after the last first attempt retries leave part of the
// limit free. An adaptive limit can also be exceeded by the next steady event.
func (l *lane) headroomFor() time.Duration {
	if l.route.adaptive {
		return time.Minute
	}
	return time.Hour
}

// paused reports whether the lane is paused, and sets the timer for the pause's end.
func (l *lane) paused(now time.Time) bool {
	if next := l.limiter.NotBefore(); next.After(now) && !l.route.profile.FixedSchedule {
		l.pause(next, WaitRetryAfter)
	}
	if !now.Before(l.pausedUntil) {
		return false
	}
	l.wake(l.pausedUntil)
	return true
}

// breakerAllows asks the breaker about a class, and sets the timer for the next probe.
func (l *lane) breakerAllows(now time.Time, b *backlog) bool {
	ok, again := l.breaker.Allow(now, b.retry())
	if !ok && !again.IsZero() {
		l.wake(again)
	}
	return ok
}

// pause stops attempts until t at least. Callers hold mu.
func (l *lane) pause(t time.Time, reason WaitReason) {
	if t.After(l.pausedUntil) {
		l.pausedUntil, l.pauseReason = t, reason
	}
	l.wake(l.pausedUntil)
}

// paced keeps the endpoint's rate: it tells whether an attempt may start now,
// and else pauses the lane until then. Callers hold mu.
func (l *lane) paced(now time.Time) bool {
	if l.rate == nil {
		return true
	}
	l.atRate()
	r := l.rate.ReserveN(now, 1)
	wait := r.DelayFrom(now)
	if wait <= 0 {
		return true
	}
	r.CancelAt(now)
	l.pause(now.Add(wait), WaitRateLimit)
	return false
}

// start begins an attempt with the lane's spare grant. Callers hold mu.
func (l *lane) start(now time.Time, b *backlog, it item) {
	batched := l.route.Batch.Enabled()
	t := &turn{item: it, route: l.fresh(now), backlog: b, started: now, grant: l.account.spare, control: l.control,
		ticket: l.begin(now, &it.Delivery, b.class, it.onTime(now) && !batched)}
	t.mayHang = l.running() > 0 && !l.account.responsive(now)
	l.account.spare, l.prefetch.eventSize = nil, it.parcel.size()
	b.running++
	b.lastStart = now
	if l.sinceRetry++; b.retry() {
		l.sinceRetry = 0
	}
	if batched {
		batch := l.takeBatch(t)
		l.d.run(func() { l.deliverBatch(batch) })
		return
	}
	if len(b.items) == 0 {
		l.prefetch.drained()
	}
	l.free(t.followers) // batches were turned off after the claim
	l.d.run(func() { l.deliver(t) })
}

// deliver makes an attempt and then frees its capacity.
func (l *lane) deliver(t *turn) {
	t.parcel = t.route.compact(t.parcel)
	if l.applyExpressions(t) {
		l.attempt(t)
	}
	l.d.memory.drop(t.parcel)
	l.endTurn(t)
}

func (l *lane) endTurn(t *turn) {
	t.item = item{} // an idle worker may still refer to t
	for _, g := range l.d.scheduler.Release(t.grant, l.d.now().Sub(t.started)) {
		g.Owner().granted(g)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	t.backlog.running--
	l.again()
}
